// Usage: slow-flush FILE MICROSECONDS
// Mounts 4 GiB of sparse memory over FILE, and delays every fsync of it. With FUSE passthrough
// (Linux 6.9), reads and writes stay in the kernel, so only a flush costs a trip to this process.
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

// From protocol 7.40, which the installed headers may predate.
struct backing_map { int32_t fd; uint32_t flags; uint64_t padding; };
struct open_out { uint64_t handle; uint32_t flags; int32_t backing_id; };
struct init_out {
  uint32_t major, minor, readahead, flags, background, max_write, time_step, pages;
  uint32_t flags2, max_stack_depth, unused[6];
};
enum { has_flags2 = 1 << 30, init_passthrough = 1 << 5, open_passthrough = 1 << 7 };

static const uint64_t size = 4ULL << 30;
static int device;
static union { struct fuse_in_header header; char bytes[1 << 17]; } request;

static void reply(int error, void *body, size_t length) {
  struct fuse_out_header header = {sizeof header + length, -error, request.header.unique};
  struct iovec parts[] = {{&header, sizeof header}, {body, length}};
  if (writev(device, parts, 2) < 0 && errno != ENOENT) err(1, "reply");
}

int main(int count, char **arguments) {
  if (count != 3) errx(2, "usage: slow-flush FILE MICROSECONDS");
  struct backing_map memory = {.fd = memfd_create("volume", 0)};
  if (ftruncate(memory.fd, size) < 0) err(1, "memfd");
  if ((device = open("/dev/fuse", O_RDWR)) < 0) err(1, "/dev/fuse");
  char options[80];
  snprintf(options, sizeof options, "fd=%d,rootmode=100000,user_id=0,group_id=0", device);
  if (mount("slow-flush", arguments[1], "fuse", 0, options) < 0) err(1, "mount");
  prctl(PR_SET_TIMERSLACK, 1);
  prctl(PR_SET_PDEATHSIG, SIGKILL);

  struct open_out opened = {.flags = open_passthrough};
  struct fuse_attr_out status = {
      .attr_valid = 3600, .attr = {.ino = 1, .size = size, .mode = S_IFREG | 0600, .nlink = 1}};
  struct init_out init = {.major = 7, .minor = 40, .flags = has_flags2, .max_write = 1 << 16,
                          .flags2 = init_passthrough, .max_stack_depth = 1};
  while (read(device, &request, sizeof request) > 0) {
    switch (request.header.opcode) {
    case FUSE_INIT:
      reply(0, &init, sizeof init);
      opened.backing_id = ioctl(device, _IOW(229, 1, struct backing_map), &memory);
      if (opened.backing_id < 0) err(1, "FUSE passthrough");
      puts("ready");
      fflush(stdout);
      break;
    case FUSE_GETATTR:
      reply(0, &status, sizeof status);
      break;
    case FUSE_OPEN:
      reply(0, &opened, sizeof opened);
      break;
    case FUSE_FSYNC:
      usleep(atoi(arguments[2]));
      reply(0, NULL, 0);
      break;
    default:
      reply(ENOSYS, NULL, 0);
    }
  }
}
