/* The scenarios are one program, which ../harness_test.go runs with a scenario's name. */
#include <cmqc.h>
#include <cmqxc.h>

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define QM "LIBMQM"
#define IN_OUT (MQOO_INPUT_SHARED | MQOO_OUTPUT | MQOO_BROWSE | MQOO_INQUIRE | MQOO_SET)
#define SCENARIO(name) void scenario_##name(void)

extern _Thread_local MQLONG cc, rc;

_Noreturn void fail(const char *file, int line, const char *what);

#define CHECK(condition) ((condition) ? (void)0 : fail(__FILE__, __LINE__, #condition))
#define ENDS(code, reason, call, ...) (call(__VA_ARGS__, &cc, &rc), CHECK(cc == code && rc == reason))
#define OK(...) ENDS(MQCC_OK, MQRC_NONE, __VA_ARGS__)
#define WARNS(...) ENDS(MQCC_WARNING, __VA_ARGS__)
#define FAILS(...) ENDS(MQCC_FAILED, __VA_ARGS__)
#define SET(field, text) memcpy(field, text, strlen(text))
#define STARTS(field, text) (memcmp(field, text, strlen(text)) == 0)
#define STRING(text) ((MQCHARV){text, 0, 0, MQVS_NULL_TERMINATED, MQCCSI_APPL})
#define ROOM(array) ((MQCHARV){array, 0, sizeof array, 0, MQCCSI_APPL})
#define NEW(type) (&(type){type##_DEFAULT})

/* Has the harness run one of its commands, and waits for it. */
void harness(const char *format, ...);

MQHCONN connect_with(MQLONG options);
MQHOBJ open_queue(MQHCONN hconn, const char *name, MQLONG options);
MQLONG depth(MQHCONN hconn, MQHOBJ hobj);
void put(MQHCONN hconn, MQHOBJ hobj, MQLONG options, char *text);
MQMD get(MQHCONN hconn, MQHOBJ hobj, MQLONG options, const char *expected);
void publish(MQHCONN hconn, char *topic, MQLONG options, char *text);
void reap(pid_t child);
