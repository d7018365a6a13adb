/* Threads, forks, signals and users. */
#include "check.h"

#include <grp.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/time.h>

SCENARIO(killed_program) {
    int status;
    pid_t child = fork();
    if (child == 0) {
        MQHCONN c = connect_with(0);
        MQHOBJ q = open_queue(c, "Q", IN_OUT);
        put(c, q, 0, "safe");
        get(c, q, MQGMO_SYNCPOINT, "safe");
        raise(SIGKILL);
    }
    CHECK(waitpid(child, &status, 0) == child && WIFSIGNALED(status));
    harness("agent-gone");
    MQHCONN c = connect_with(0);
    CHECK(get(c, open_queue(c, "Q", IN_OUT), MQGMO_WAIT, "safe").BackoutCount == 1);
}

static void ignore(int number) {}

SCENARIO(unobtrusive_agent) {
    sigset_t signals;
    int ends[2];
    char byte;
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    CHECK(sigprocmask(SIG_BLOCK, &signals, NULL) == 0 && pipe(ends) == 0);
    MQHCONN c = connect_with(0);
    CHECK(sigpending(&signals) == 0 && !sigismember(&signals, SIGCHLD));
    CHECK(waitpid(-1, NULL, WNOHANG | __WALL) < 0 && errno == ECHILD);
    CHECK(close(ends[1]) == 0 && read(ends[0], &byte, 1) == 0);
    harness("signal-agent %d", SIGINT);
    harness("signal-agent %d", SIGTERM);
    harness("signal-agent %d", SIGHUP);
    MQHOBJ q = open_queue(c, "Q", IN_OUT);
    harness("await DISPLAY QSTATUS(Q) TYPE(HANDLE) ALL|PID(%d)|CHANNEL( )|CONNAME( )|APPLTAG(scenarios)", getpid());

    MQGMO gmo = {MQGMO_DEFAULT};
    MQLONG length = 0;
    gmo.Options = MQGMO_WAIT;
    gmo.WaitInterval = 100;
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, NULL);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 5000}, {0, 5000}}, NULL);
    FAILS(MQRC_NO_MSG_AVAILABLE, MQGET, c, q, NEW(MQMD), &gmo, 0, NULL, &length);
}

static MQHCONN shared, unshared;
static MQHOBJ shared_queue;

static void *wait_for_message(void *unused) {
    MQGMO gmo = {MQGMO_DEFAULT};
    MQLONG length = 0;
    gmo.Options = MQGMO_WAIT;
    gmo.WaitInterval = MQWI_UNLIMITED;
    FAILS(MQRC_HCONN_ERROR, MQCMIT, unshared);
    do
        MQGET(shared, shared_queue, NEW(MQMD), &gmo, 0, NULL, &length, &cc, &rc);
    while (rc == MQRC_CALL_IN_PROGRESS);
    CHECK(cc == MQCC_OK);
    return NULL;
}

SCENARIO(waiting_get_reconnects) {
    pthread_t thread;
    unshared = connect_with(MQCNO_HANDLE_SHARE_NONE | MQCNO_RECONNECT);
    shared = connect_with(MQCNO_HANDLE_SHARE_NO_BLOCK | MQCNO_RECONNECT);
    shared_queue = open_queue(shared, "Q", IN_OUT);
    CHECK(pthread_create(&thread, NULL, wait_for_message, NULL) == 0);
    while (rc == MQRC_NONE) {
        usleep(1000);
        MQBACK(shared, &cc, &rc);
    }
    CHECK(rc == MQRC_CALL_IN_PROGRESS);
    harness("kill");
    harness("start");
    put(unshared, open_queue(unshared, "Q", IN_OUT), 0, "");
    pthread_join(thread, NULL);
}

enum { THREADS = 64, FORKS = 100, FORKS_AT_ONCE = 5, ROUNDS = 5, MAX_MESSAGES = 4096 };

static struct {
    atomic_int next;
    atomic_char got[MAX_MESSAGES];
} * tally;
static sem_t turns;

/* Puts a numbered message and gets any. As every get follows a put, the queue has a message for it. */
static void exchange(MQHCONN c, MQHOBJ q, int syncpoint) {
    MQLONG number = tally->next++, length = 0;
    MQGMO gmo = {MQGMO_DEFAULT};
    gmo.Options = MQGMO_WAIT | (syncpoint ? MQGMO_SYNCPOINT : 0);
    gmo.WaitInterval = MQWI_UNLIMITED;
    OK(MQPUT, c, q, NEW(MQMD), NEW(MQPMO), sizeof number, &number);
    OK(MQGET, c, q, NEW(MQMD), &gmo, sizeof number, &number, &length);
    OK(MQCMIT, c);
    tally->got[number]++;
}

static void *traffic(void *unused) {
    static atomic_int started;
    const int abandons = started++ % 2; /* every other thread ends without MQDISC */
    MQHCONN c = connect_with(abandons ? MQCNO_HANDLE_SHARE_NONE : 0);
    MQHOBJ q = open_queue(c, "Q", IN_OUT);
    for (int i = 0; i < FORKS / FORKS_AT_ONCE; i++) {
        sem_wait(&turns);
        exchange(c, q, 1);
        if (i == 0)
            exchange(shared, shared_queue, 0);
    }
    if (abandons)
        put(c, q, MQPMO_SYNCPOINT, "backed out");
    else
        OK(MQDISC, &c);
    return NULL;
}

static pid_t fork_traffic(void) {
    pid_t child = fork();
    if (child != 0)
        return child;
    FAILS(MQRC_HCONN_ERROR, MQCMIT, shared);
    MQHCONN c = connect_with(0);
    FAILS(MQRC_HCONN_ERROR, MQCMIT, shared);
    MQHOBJ q = open_queue(c, "Q", IN_OUT);
    for (int i = 0; i < ROUNDS; i++)
        exchange(c, q, 1);
    OK(MQDISC, &c);
    _exit(0);
}

/* The threads get their turns just before each batch of forks, so that calls are in progress during every one. */
static void counted_traffic(int threads, int forks_at_once) {
    pthread_t thread[THREADS];
    pid_t child[FORKS_AT_ONCE];
    const int batches = FORKS / FORKS_AT_ONCE;
    // cppcheck-suppress invalidFunctionArg
    tally = mmap(NULL, sizeof *tally, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    sem_init(&turns, 0, 0);
    shared = connect_with(MQCNO_HANDLE_SHARE_BLOCK);
    shared_queue = open_queue(shared, "Q", IN_OUT);
    for (int i = 0; i < threads; i++)
        CHECK(pthread_create(&thread[i], NULL, traffic, NULL) == 0);
    for (int batch = 0; batch < batches; batch++) {
        for (int i = 0; i < threads; i++)
            sem_post(&turns);
        for (int i = 0; i < forks_at_once; i++)
            child[i] = fork_traffic();
        for (int i = 0; i < forks_at_once; i++)
            reap(child[i]);
    }
    for (int i = 0; i < threads; i++)
        pthread_join(thread[i], NULL);
    CHECK(tally->next == threads * (batches + 1) + batches * forks_at_once * ROUNDS &&
          depth(shared, shared_queue) == 0);
    for (int i = 0; i < tally->next; i++)
        CHECK(tally->got[i] == 1);
}

SCENARIO(threads) {
    counted_traffic(THREADS, 0);
}

SCENARIO(forks) {
    counted_traffic(0, 1);
}

SCENARIO(threads_and_forks) {
    counted_traffic(THREADS, FORKS_AT_ONCE);
}

/* The program starts as root, whose agent must not serve the connections of the next user. */
SCENARIO(ordinary_user) {
    const int nobody = 65534;
    MQHCONN c, privileged = connect_with(0);
    MQOD od = {MQOD_DEFAULT};
    CHECK(setgroups(1, &(gid_t){nobody}) == 0);
    CHECK(connect_with(0) != privileged); /* the first agent would return the same handle */
    CHECK(setgroups(0, NULL) == 0 && setgid(nobody) == 0 && setuid(nobody) == 0);
    FAILS(MQRC_NOT_AUTHORIZED, MQCONN, QM, &c);
    harness("mqsc SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('nobody') AUTHADD(CONNECT)");
    harness("mqsc SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE) PRINCIPAL('nobody') AUTHADD(PUT)");
    c = connect_with(0);
    put(c, open_queue(c, "Q", MQOO_OUTPUT), 0, "allowed");
    SET(od.ObjectName, "FAST");
    FAILS(MQRC_NOT_AUTHORIZED, MQPUT1, c, &od, NEW(MQMD), NEW(MQPMO), 0, NULL);
    CHECK(STARTS(get(privileged, open_queue(privileged, "Q", IN_OUT), 0, "allowed").UserIdentifier, "nobody "));
}
