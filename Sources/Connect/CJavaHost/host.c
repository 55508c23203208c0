// The source of the Java host, embedded in the binary, and the call that starts its JVM (ADR 64).

#define _GNU_SOURCE
#include "CJavaHost.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char host[] = {
#embed "Host/Host.java" suffix(,)
#embed "Host/WorkerChannel.java" suffix(,)
#embed "Host/Watchdog.java" suffix(,)
#embed "Host/WorkerOffsets.java" suffix(,)
#embed "Host/Run.java" suffix(,)
#embed "Host/ConnectorRun.java" suffix(,)
#embed "Host/TaskRun.java" suffix(,)
#embed "Host/Validation.java" suffix(,)
#embed "Host/PluginClasses.java" suffix(,)
    0};

const char *mt_java_host_source(void) { return (const char *)host; }

enum { FILE_COUNT = 3, DESCRIPTOR_COUNT = 2 + FILE_COUNT };
static const int targets[DESCRIPTOR_COUNT] = {
    STDIN_FILENO, STDERR_FILENO, MT_JAVA_SOURCE_DESCRIPTOR, MT_JAVA_SOURCE_DESCRIPTOR + 1,
    MT_JAVA_SOURCE_DESCRIPTOR + 2};

// Starts a shell that kills the caller's process group, and thus the processes that plugins have
// started, when the caller ends or the worker closes the other end of standard error. The kernel's
// signal for a parent's death reaches only one process, and a killed worker cannot send any.
static void start_guard(void) {
    pid_t jvm = getpid(), guard = _Fork();
    if (guard < 0) _exit(126);
    if (guard > 0) return;
    if (prctl(PR_SET_PDEATHSIG, SIGUSR1) != 0 || getppid() != jvm) _exit(126);
    // The worker detects the JVM's exit by the end of the channel, so the guard must close it.
    if (dup2(STDERR_FILENO, STDIN_FILENO) < 0) _exit(126);
    closefrom(MT_JAVA_SOURCE_DESCRIPTOR);
    execl("/bin/sh", "martlet-java-guard", "-c",
          "trap '' HUP INT TERM; trap 'kill -s KILL 0' USR1; read line; kill -s KILL 0", NULL);
    _exit(127);
}

// Runs between fork and exec, so it may only make system calls.
_Noreturn static void run(char *const *arguments, int *sources, pid_t parent) {
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) _exit(126);
    // Ctrl-C must reach only the worker, which then stops the tasks in order.
    if (setpgid(0, 0) != 0) _exit(126);
    int unused = MT_JAVA_SOURCE_DESCRIPTOR + FILE_COUNT;
    for (int i = 0; i < DESCRIPTOR_COUNT; i++) sources[i] = fcntl(sources[i], F_DUPFD, unused);
    for (int i = 0; i < DESCRIPTOR_COUNT; i++) {
        if (dup2(sources[i], targets[i]) < 0) _exit(126);
    }
    closefrom(unused);
    // A node limits the memory of its worker. The JVM has limits of its own.
    struct rlimit memory;
    if (getrlimit(RLIMIT_DATA, &memory) == 0) {
        memory.rlim_cur = memory.rlim_max;
        setrlimit(RLIMIT_DATA, &memory);
    }
    for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    start_guard();
    execv(arguments[0], arguments);
    _exit(127);
}

static int write_all(int file, const char *text) {
    for (size_t rest = strlen(text); rest > 0;) {
        ssize_t count = write(file, text, rest);
        if (count < 0) return errno;
        text += count;
        rest -= count;
    }
    return 0;
}

// posix_spawn cannot set the signal for the parent's death, and Java cannot set it for itself.
int mt_spawn_java(char *const *arguments, const char *source, int channel, int errors,
                  pid_t *child) {
    int sources[DESCRIPTOR_COUNT] = {channel, errors};
    int count = 2, error = 0;
    while (count < DESCRIPTOR_COUNT && !error) {
        sources[count] = memfd_create("java-host", MFD_CLOEXEC);
        if (sources[count] < 0) error = errno; else count++;
    }
    if (!error) error = write_all(sources[2], source);
    if (!error) {
        // The child must not run this process's signal handlers before it has reset them.
        sigset_t all, before;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &before);
        pid_t parent = getpid();
        *child = fork();
        if (*child == 0) run(arguments, sources, parent);
        if (*child < 0) error = errno;
        pthread_sigmask(SIG_SETMASK, &before, NULL);
    }
    while (count > 2) close(sources[--count]);
    return error;
}
