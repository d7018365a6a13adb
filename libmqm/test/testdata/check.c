#include "check.h"

#include <dlfcn.h>
#include <stdarg.h>

_Thread_local MQLONG cc, rc;

void fail(const char *file, int line, const char *what) {
    dprintf(STDERR_FILENO, "%s:%d: expected %s; the last call gave %d and %d\n", file, line, what, cc, rc);
    _exit(1);
}

void harness(const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
    fflush(stdout);
    CHECK(getchar() == '\n');
}

MQHCONN connect_with(MQLONG options) {
    MQCNO cno = {MQCNO_DEFAULT};
    MQHCONN hconn;
    cno.Options = options;
    OK(MQCONNX, QM, &cno, &hconn);
    return hconn;
}

MQHOBJ open_queue(MQHCONN hconn, const char *name, MQLONG options) {
    MQOD od = {MQOD_DEFAULT};
    MQHOBJ hobj;
    SET(od.ObjectName, name);
    OK(MQOPEN, hconn, &od, options, &hobj);
    return hobj;
}

MQLONG depth(MQHCONN hconn, MQHOBJ hobj) {
    MQLONG selector = MQIA_CURRENT_Q_DEPTH, value = -1;
    OK(MQINQ, hconn, hobj, 1, &selector, 1, &value, 0, NULL);
    return value;
}

void put(MQHCONN hconn, MQHOBJ hobj, MQLONG options, char *text) {
    MQMD md = {MQMD_DEFAULT};
    MQPMO pmo = {MQPMO_DEFAULT};
    SET(md.Format, MQFMT_STRING);
    pmo.Options = options;
    OK(MQPUT, hconn, hobj, &md, &pmo, strlen(text), text);
}

MQMD get(MQHCONN hconn, MQHOBJ hobj, MQLONG options, const char *expected) {
    MQMD md = {MQMD_DEFAULT};
    MQGMO gmo = {MQGMO_DEFAULT};
    char text[100] = "";
    MQLONG length = 0;
    gmo.Options = options;
    gmo.WaitInterval = MQWI_UNLIMITED;
    OK(MQGET, hconn, hobj, &md, &gmo, sizeof text - 1, text, &length);
    CHECK(length == (MQLONG)strlen(expected) && strcmp(text, expected) == 0);
    return md;
}

void publish(MQHCONN hconn, char *topic, MQLONG options, char *text) {
    MQOD od = {MQOD_DEFAULT};
    MQPMO pmo = {MQPMO_DEFAULT};
    od.Version = MQOD_VERSION_4;
    od.ObjectType = MQOT_TOPIC;
    od.ObjectString = STRING(topic);
    pmo.Options = options;
    OK(MQPUT1, hconn, &od, NEW(MQMD), &pmo, strlen(text), text);
}

void reap(pid_t child) {
    int status;
    CHECK(child > 0 && waitpid(child, &status, 0) == child && status == 0);
}

int main(int argc, char **argv) {
    char symbol[100];
    CHECK(argc == 2);
    snprintf(symbol, sizeof symbol, "scenario_%s", argv[1]);
    void (*scenario)(void) = dlsym(RTLD_DEFAULT, symbol);
    CHECK(scenario);
    scenario();
    return 0;
}
