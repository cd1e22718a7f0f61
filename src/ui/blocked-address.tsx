/** Shown instead of the views if the server rejects requests from this page's address. */
export function BlockedAddress({ setting }: { readonly setting: string }) {
  return (
    <section class="card blocked" role="alert">
      <h1>This address is not allowed yet</h1>
      <p>
        To keep other websites away from your data, the server accepts browser requests only from
        addresses that it knows. If <strong>{location.host}</strong> is yours, restart each member
        with:
      </p>
      <p class="note mono">{setting}</p>
      <p>If the flag is already set, keep its other comma-separated values.</p>
      <p class="quiet">You can also open a member by its IP address or advertised client URL.</p>
    </section>
  )
}
