// Usage: slow-link PORT TARGET_PORT MICROSECONDS
// A loopback TCP proxy that delays each direction. Node's timers are too coarse for this.
// Each line of input sets a new delay in microseconds, for open connections too.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { max_chunks = 64, second = 1000000000 };
struct chunk { int64_t due; ssize_t length; char bytes[1 << 16]; };
struct direction { int from, to; struct chunk queue[max_chunks]; };

static _Atomic int64_t delay;

static int64_t now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (int64_t)time.tv_sec * second + time.tv_nsec;
}

// Keeps reading while earlier chunks wait, so that their delays do not add up.
static void *forward(void *argument) {
  struct direction *link = argument;
  for (uint64_t head = 0, tail = 0, open = 1; open || head < tail;) {
    struct chunk *first = &link->queue[head % max_chunks], *next = &link->queue[tail % max_chunks];
    int64_t left = head < tail ? first->due - now() : second;
    struct pollfd input = {open && tail - head < max_chunks ? link->from : -1, POLLIN};
    if (left <= 0) {
      if (send(link->to, first->bytes, first->length, MSG_NOSIGNAL) < 0) break;
      if (++head == tail) head = tail = 0;
    } else if (ppoll(&input, 1, &(struct timespec){left / second, left % second}, NULL) > 0) {
      next->due = now() + delay;
      next->length = read(link->from, next->bytes, sizeof next->bytes);
      if (next->length > 0) tail++;
      else open = 0;
    }
  }
  shutdown(link->to, SHUT_WR);
  close(link->from);
  close(link->to);
  free(link);
  return NULL;
}

static void start(int from, int to) {
  struct direction *link = malloc(sizeof *link);
  if (link == NULL) err(1, "malloc");
  link->from = dup(from);
  link->to = dup(to);
  setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  pthread_t thread;
  if (pthread_create(&thread, NULL, forward, link) != 0) errx(1, "cannot start a thread");
  pthread_detach(thread);
}

static void *read_delays(void *unused) {
  for (long microseconds; scanf("%ld", &microseconds) == 1; fflush(stdout)) {
    delay = microseconds * 1000;
    printf("delay %ld\n", microseconds);
  }
  return NULL;
}

static struct sockaddr_in loopback(const char *port) {
  return (struct sockaddr_in){AF_INET, htons(atoi(port)), {htonl(INADDR_LOOPBACK)}};
}

int main(int count, char **arguments) {
  if (count != 4) errx(2, "usage: slow-link PORT TARGET_PORT MICROSECONDS");
  struct sockaddr_in own = loopback(arguments[1]), target = loopback(arguments[2]);
  delay = atol(arguments[3]) * 1000;
  prctl(PR_SET_TIMERSLACK, 1);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(listener, (void *)&own, sizeof own) < 0 || listen(listener, 64) < 0) err(1, "listen");
  pthread_t reader;
  if (pthread_create(&reader, NULL, read_delays, NULL) != 0) errx(1, "cannot start a thread");
  puts("ready");
  fflush(stdout);
  for (int client; (client = accept(listener, NULL, NULL)) >= 0; close(client)) {
    int server = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(server, (void *)&target, sizeof target) == 0) {
      start(client, server);
      start(server, client);
    }
    close(server);
  }
  err(1, "accept");
}
