/* Ends the connections that are bound to a thread when that thread ends. */
#include "library.h"

#include <pthread.h>
#include <stdlib.h>

struct binding {
    struct binding *next;
    MQHCONN hconn;
};

static _Thread_local struct binding *bindings;
static pthread_key_t exit_key;
static bool have_key;

/* Disconnects without committing. */
static void abandon(MQHCONN hconn) {
    struct call call = CALL(DISC, hconn);
    MQLONG cc, rc;
    ADD_VARIABLE(&call, &hconn, MQRC_HCONN_ERROR);
    add_number(&call, true);
    run(&call, &cc, &rc);
}

void unbind_from_thread(MQHCONN hconn) {
    for (struct binding **link = &bindings; *link; link = &(*link)->next) {
        struct binding *binding = *link;
        if (binding->hconn == hconn) {
            *link = binding->next;
            free(binding);
            return;
        }
    }
}

/* The first call only asks for a second, so that the program's own destructors can still commit and disconnect. */
static void thread_ended(void *list) {
    static _Thread_local bool deferred;
    if (!deferred && pthread_setspecific(exit_key, list) == 0) {
        deferred = true;
        return;
    }
    while (bindings) {
        MQHCONN hconn = bindings->hconn;
        unbind_from_thread(hconn);
        abandon(hconn);
    }
}

__attribute__((constructor)) static void watch_threads(void) {
    have_key = pthread_key_create(&exit_key, thread_ended) == 0;
}

/* Ends the connection and returns false if there is no memory to record it. */
bool bind_to_thread(MQHCONN hconn) {
    struct binding *binding = malloc(sizeof *binding);
    if (!binding || !have_key || pthread_setspecific(exit_key, &bindings) != 0) {
        free(binding);
        abandon(hconn);
        return false;
    }
    binding->next = bindings;
    binding->hconn = hconn;
    bindings = binding;
    return true;
}
