/* Starts an agent so that the program gets no SIGCHLD and has no child to wait for. */
#include "library.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define AGENT_NAME "qmgrd-mqi"
#define CONTROL_FD 3
#define STACK_SIZE (64 << 10)
#ifndef SYS_close_range
#define SYS_close_range 436
#endif

static char agent_path[PATH_MAX + sizeof AGENT_NAME];

/* Runs at load time, because the library's path may be relative to a directory that the program leaves. */
__attribute__((constructor)) static void find_agent(void) {
    Dl_info library;
    if (dladdr(agent_path, &library) && realpath(library.dli_fname, agent_path))
        strcpy(strrchr(agent_path, '/') + 1, AGENT_NAME);
    else
        agent_path[0] = '\0';
}

/* Opens a socket pair above CONTROL_FD, so that a program without standard streams does not print into it. */
int open_pair(int type, int pair[2]) {
    if (socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, pair) < 0)
        return -1;
    for (int i = 0; i < 2; i++) {
        int low = pair[i];
        if (low > CONTROL_FD)
            continue;
        pair[i] = fcntl(low, F_DUPFD_CLOEXEC, CONTROL_FD + 1);
        close(low);
        if (pair[i] < 0) {
            close(pair[1 - i]);
            return -1;
        }
    }
    return 0;
}

struct launch {
    char *stacks;
    int control;
    rlim_t descriptors;
    int error;
};

/* This function and the next run in the program's memory, so they only make system calls. */
__attribute__((no_sanitize_address)) static int become_agent(void *argument) {
    struct launch *launch = argument;
    char *argv[] = {agent_path, NULL}, *envp[] = {NULL};
    syscall(SYS_setsid);
    syscall(SYS_chdir, "/");
    syscall(SYS_dup3, launch->control, CONTROL_FD, 0);
    if (syscall(SYS_close_range, CONTROL_FD + 1, ~0U, 0) < 0)
        for (rlim_t fd = CONTROL_FD + 1; fd < launch->descriptors; fd++)
            syscall(SYS_close, fd);
    for (int fd = 0; fd < CONTROL_FD; fd++) {
        syscall(SYS_close, fd);
        syscall(SYS_openat, AT_FDCWD, "/dev/null", O_RDWR);
    }
    syscall(SYS_execve, agent_path, argv, envp);
    launch->error = errno;
    return 127;
}

__attribute__((no_sanitize_address)) static int orphan_agent(void *argument) {
    struct launch *launch = argument;
    if (clone(become_agent, launch->stacks + STACK_SIZE, CLONE_VM | CLONE_VFORK | SIGCHLD, launch) < 0)
        launch->error = errno;
    return 0;
}

/* Returns 0 or an error number. */
static int launch_agent(int control) {
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) < 0)
        return errno;
    struct launch launch = {malloc(2 * STACK_SIZE), control, files.rlim_cur, 0};
    if (!launch.stacks)
        return ENOMEM;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    char *stack = launch.stacks + 2 * STACK_SIZE;
    pid_t pid = clone(orphan_agent, stack, CLONE_VM | CLONE_VFORK, &launch);
    if (pid < 0 && errno == EINVAL) /* emulators such as qemu-user require an exit signal */
        pid = clone(orphan_agent, stack, CLONE_VM | CLONE_VFORK | SIGCHLD, &launch);
    if (pid < 0)
        launch.error = errno;
    while (pid > 0 && waitpid(pid, NULL, __WALL) < 0 && errno == EINTR) {
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    free(launch.stacks);
    return launch.error;
}

/* Returns what went wrong, or NULL. */
static const char *greet(int control, int generation) {
    int32_t hello[] = {PROTOCOL_VERSION, generation, getpid()}, version = 0;
    ssize_t n = send(control, hello, sizeof hello, MSG_NOSIGNAL);
    if (n > 0)
        while ((n = recv(control, &version, sizeof version, 0)) < 0 && errno == EINTR) {
        }
    if (n <= 0)
        return "it ended at once; check the limits on address space and processes";
    return version == PROTOCOL_VERSION ? NULL : "it belongs to another version of the library";
}

/* Returns the control socket of a new agent, or -1 after a line on standard error. */
int spawn_agent(int generation) {
    const char *problem;
    int pair[2];
    if (open_pair(SOCK_SEQPACKET, pair) < 0) {
        problem = strerror(errno);
    } else {
        int error = launch_agent(pair[1]);
        close(pair[1]);
        problem = error ? strerror(error) : greet(pair[0], generation);
        if (!problem)
            return pair[0];
        close(pair[0]);
    }
    dprintf(STDERR_FILENO, "libmqm: cannot start %s: %s\n", agent_path[0] ? agent_path : AGENT_NAME, problem);
    return -1;
}
