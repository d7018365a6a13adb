/* MQCB, MQCTL and the thread that runs the callbacks of a started connection. */
#include "library.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>

#define THREAD_STACK_SIZE (8 << 20) /* musl's default is too small for an interpreter */

ENTRY MQCB(IN(MQHCONN) hconn, IN(MQLONG) operation, PMQVOID cbd, IN(MQHOBJ) hobj, PMQVOID md, PMQVOID gmo, PMQLONG cc,
           PMQLONG rc) {
    struct call call = CALL(CB, VALUE(hconn));
    add_number(&call, VALUE(operation));
    add_number(&call, VALUE(hobj));
    if (add_optional(&call, cbd, &cbd_layout) && (VALUE(operation) & MQOP_REGISTER) &&
        ((MQCBD *)cbd)->CallbackType == MQCBT_MESSAGE_CONSUMER) {
        add_md(&call, md);
        add_struct(&call, gmo, &gmo_layout);
    }
    run(&call, cc, rc);
    RETURN;
}

struct start {
    MQHCONN hconn;
    MQLONG cc, rc;
    sem_t done;
    _Atomic bool *returned;
};

/* Makes one call, which starts the connection and lasts until it stops. */
static void *dispatch(void *argument) {
    struct start *start = argument;
    struct call call = CALL(DISPATCH, start->hconn);
    MQLONG cc, rc;
    call.started = &start->done;
    start->returned = &call.start_returned;
    run(&call, &cc, &rc);
    if (call.started) { /* it did not start, so MQCTL is still waiting */
        start->cc = cc;
        start->rc = rc;
        start->returned = NULL;
        sem_post(&start->done);
    }
    return NULL;
}

/* The new thread takes none of the signals that are sent to the process. */
static bool create_thread(struct start *start) {
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS};
    sigset_t blocked, before;
    sigfillset(&blocked);
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
        sigdelset(&blocked, faults[i]);
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, THREAD_STACK_SIZE);
    pthread_sigmask(SIG_SETMASK, &blocked, &before);
    pthread_t thread;
    int error = pthread_create(&thread, &attributes, dispatch, start);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return error == 0;
}

static void start_connection(MQHCONN hconn, MQLONG *cc, MQLONG *rc) {
    struct start start = {.hconn = hconn};
    int cancellation;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancellation);
    sem_init(&start.done, 0, 0);
    bool created = create_thread(&start);
    while (created && sem_wait(&start.done) < 0) {
    }
    sem_destroy(&start.done);
    pthread_setcancelstate(cancellation, NULL);
    *cc = created ? start.cc : MQCC_FAILED;
    *rc = created ? start.rc : MQRC_RESOURCE_PROBLEM;
    if (start.returned)
        *start.returned = true;
}

ENTRY MQCTL(IN(MQHCONN) hconn, IN(MQLONG) operation, PMQVOID ctlo, PMQLONG cc, PMQLONG rc) {
    struct call call = CALL(CTL, VALUE(hconn));
    add_number(&call, VALUE(operation));
    add_struct(&call, ctlo, &ctlo_layout);
    if (run(&call, cc, rc) == COMPLETED && *cc == MQCC_OK && VALUE(operation) == MQOP_START)
        start_connection(VALUE(hconn), cc, rc);
    RETURN;
}
