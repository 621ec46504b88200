/* Gives a process a machine whose clock is off and whose disk is slow: LD_PRELOAD this.
 *
 * The file that the variable MACHINE names holds up to four numbers of 64 bits, which take effect at once:
 * - seconds that the clock is ahead
 * - milliseconds that each sync takes longer; while this is negative, no sync ends
 * - milliseconds that each read of the embedded store takes longer
 * - a port to which new IPv4 connections fail
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t right[4];
static const volatile int64_t *machine = right;

__attribute__((constructor)) static void look(void)
{
	const char *name = getenv("MACHINE");
	int file = name ? open(name, O_RDONLY | O_CLOEXEC) : -1;
	void *found = file < 0 ? MAP_FAILED : mmap(NULL, sizeof right, PROT_READ, MAP_SHARED, file, 0);

	if (found == MAP_FAILED)
		abort();
	machine = found;
	close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
	static int (*real)(clockid_t, struct timespec *);

	if (!real)
		real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
	int result = real(clock, now);
	if (clock == CLOCK_REALTIME && result == 0)
		now->tv_sec += machine[0];
	return result;
}

int fdatasync(int file)
{
	static int (*real)(int);
	const struct timespec more = { machine[1] / 1000, machine[1] % 1000 * 1000000 };

	if (!real)
		real = (int (*)(int))dlsym(RTLD_NEXT, "fdatasync");
	nanosleep(&more, NULL);
	while (machine[1] < 0)
		usleep(10000);
	return real(file);
}

static int is_store(int file)
{
	char link[32], path[4096] = "";

	snprintf(link, sizeof link, "/proc/self/fd/%d", file);
	return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/store.sqlite");
}

ssize_t pread64(int file, void *buffer, size_t length, off64_t offset)
{
	static typeof(pread64) *real;

	if (!real)
		real = dlsym(RTLD_NEXT, "pread64");
	if (machine[2] && is_store(file))
		usleep(machine[2] * 1000);
	return real(file, buffer, length, offset);
}

int connect(int file, const struct sockaddr *address, socklen_t length)
{
	static typeof(connect) *real;

	if (!real)
		real = dlsym(RTLD_NEXT, "connect");
	if (machine[3] && address->sa_family == AF_INET && ntohs(((const struct sockaddr_in *)address)->sin_port) == machine[3]) {
		errno = EHOSTUNREACH;
		return -1;
	}
	return real(file, address, length);
}
