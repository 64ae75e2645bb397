/* Preloaded into a server whose data is on tmpfs, this gives it a disk of its own whose sync takes 1 ms. */
#include <time.h>

int fsync(int file) {
    const struct timespec latency = {.tv_nsec = 1000000};
    (void)file;
    nanosleep(&latency, 0);
    return 0;
}

int fdatasync(int file) { return fsync(file); }
