/* Gives a process a machine whose clock is off and whose disk is slow: LD_PRELOAD this.
 *
 * The file that the variable MACHINE names holds two numbers of 64 bits: seconds that the clock is ahead, milliseconds that
 * each sync takes longer. While the second is negative, no sync ends. What is written there is in force at once.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t right[2];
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
