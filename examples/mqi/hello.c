/* hello QMGR QUEUE puts a persistent message, then gets and prints the first message of the queue.
   It sends MQ_USER and MQ_PASSWORD if they are set. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmqc.h>
#include <cmqstrc.h>

static MQLONG completion, reason;

static void check(const char *call) {
    if (completion != MQCC_OK) {
        fprintf(stderr, "%s ended with reason %d (%s)\n", call, reason, MQRC_STR(reason));
        exit(1);
    }
}

static MQHCONN connect_to(char *name) {
    MQCNO cno = {MQCNO_DEFAULT};
    MQCSP csp = {MQCSP_DEFAULT};
    char *user = getenv("MQ_USER"), *password = getenv("MQ_PASSWORD");
    if (user && password) {
        csp.AuthenticationType = MQCSP_AUTH_USER_ID_AND_PWD;
        csp.CSPUserIdPtr = user;
        csp.CSPUserIdLength = strlen(user);
        csp.CSPPasswordPtr = password;
        csp.CSPPasswordLength = strlen(password);
        cno.Version = MQCNO_VERSION_5;
        cno.SecurityParmsPtr = &csp;
    }
    MQHCONN connection;
    MQCONNX(name, &cno, &connection, &completion, &reason);
    check("MQCONNX");
    return connection;
}

static void put(MQHCONN connection, MQHOBJ queue) {
    char text[] = "hello from C";
    MQMD md = {MQMD_DEFAULT};
    MQPMO pmo = {MQPMO_DEFAULT};
    memcpy(md.Format, MQFMT_STRING, MQ_FORMAT_LENGTH);
    md.Persistence = MQPER_PERSISTENT;
    MQPUT(connection, queue, &md, &pmo, strlen(text), text, &completion, &reason);
    check("MQPUT");
}

static void get(MQHCONN connection, MQHOBJ queue) {
    char buffer[1024];
    MQLONG length;
    MQMD md = {MQMD_DEFAULT};
    MQGMO gmo = {MQGMO_DEFAULT};
    gmo.Options = MQGMO_CONVERT | MQGMO_NO_PROPERTIES;
    MQGET(connection, queue, &md, &gmo, sizeof buffer, buffer, &length, &completion, &reason);
    check("MQGET");
    printf("%.*s\n", length, buffer);
}

int main(int argc, char **argv) {
    if (argc != 3 || strlen(argv[2]) > MQ_Q_NAME_LENGTH) {
        fputs("usage: hello QMGR QUEUE\n", stderr);
        return 2;
    }
    MQHCONN connection = connect_to(argv[1]);

    MQOD od = {MQOD_DEFAULT};
    MQHOBJ queue;
    memcpy(od.ObjectName, argv[2], strlen(argv[2]));
    MQOPEN(connection, &od, MQOO_OUTPUT | MQOO_INPUT_SHARED, &queue, &completion, &reason);
    check("MQOPEN");

    put(connection, queue);
    get(connection, queue);

    MQDISC(&connection, &completion, &reason);
    check("MQDISC");
    return 0;
}
