/* What the files of the library share. internal/client/libmqm/agent/protocol.go describes the agent's protocol. */
#ifndef QMGRD_LIBRARY_H
#define QMGRD_LIBRARY_H

#include <semaphore.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* A COBOL program passes every argument by reference, and takes the result as its RETURN-CODE.
 * A missing argument reads as -1, which is no valid handle, length or set of options. */
#ifdef COBOL
#define QMGRD_NO_PROTOTYPES
#define ENTRY int
#define IN(type) const type *
#define VALUE(argument) ((argument) ? *(argument) : -1)
#define PASS(variable) (&(variable))
#define RETURN return 0
#else
#define ENTRY void
#define IN(type) type
#define VALUE(argument) (argument)
#define PASS(variable) (variable)
#define RETURN return
#endif

#include <cmqc.h>
#include <cmqxc.h>

#define PROTOCOL_VERSION 1
#define MAX_ARGUMENTS 16
#define MAX_REQUEST_LENGTH (128 << 20) /* of all arguments; the agent closes a socket that sends more */
#define MAX_ARGUMENT_LENGTH (100 << 20)
#define GENERATION_SHIFT 20 /* the bits of a connection handle from here up name its agent */

enum verb {
    VERB_CONN = 1,
    VERB_DISC,
    VERB_OPEN,
    VERB_CLOSE,
    VERB_PUT,
    VERB_PUT1,
    VERB_GET,
    VERB_INQ,
    VERB_SET,
    VERB_BEGIN,
    VERB_CMIT,
    VERB_BACK,
    VERB_SUB,
    VERB_SUBRQ,
    VERB_STAT,
    VERB_CB,
    VERB_CTL,
    VERB_DISPATCH,
    VERB_CRTMH,
    VERB_DLTMH,
    VERB_SETMP,
    VERB_INQMP,
    VERB_DLTMP,
    VERB_MHBUF,
    VERB_BUFMH,
};

/* One MQI call: a list of areas of the program's memory. */
struct call {
    struct {
        uint32_t verb;
        MQHCONN hconn;
        uint32_t thread;
        uint32_t count;
        struct {
            int32_t room; /* bytes that the agent may overwrite, or -1 for an absent argument */
            int32_t sent; /* bytes that the agent gets */
        } sizes[MAX_ARGUMENTS];
    } request;
    void *areas[MAX_ARGUMENTS];
    int64_t numbers[MAX_ARGUMENTS]; /* the areas of arguments that are passed by value */
    MQLONG refusal;                 /* the reason code of the first bad argument */
    sem_t *started;                 /* posted and cleared when the agent has started the connection */
    _Atomic bool start_returned;    /* MQCTL is returning to the program */
};

#define CALL(name, handle)                                                                                             \
    {                                                                                                                  \
        .request = {.verb = VERB_##name, .hconn = (handle) }                                                           \
    }

/* How to recognise and measure a structure. */
struct layout {
    const char *id;
    MQLONG reason;
    int16_t lengths[16]; /* by version, from 1 */
};

#include "tables_gen.h"

/* arguments.c. Each add function appends a fixed number of arguments, also when it refuses the call. */
void refuse(struct call *call, MQLONG reason);
void add_absent(struct call *call, int count);
void add_number(struct call *call, int64_t number);
void add_area(struct call *call, void *area, int64_t sent, int64_t room, MQLONG reason);
void add_buffer(struct call *call, void *buffer, MQLONG sent, MQLONG room);
MQLONG add_struct(struct call *call, void *structure, const struct layout *layout);
MQLONG add_optional(struct call *call, void *structure, const struct layout *layout);
void *locate(struct call *call, void *base, void *pointer, MQLONG offset, MQLONG reason);
enum direction { INPUT = 1, OUTPUT = 2 };
void add_string(struct call *call, void *base, const MQCHARV *string, int direction, MQLONG reason);
void add_md(struct call *call, void *md);

#define ADD_VARIABLE(call, pointer, reason) add_area(call, pointer, sizeof *(pointer), sizeof *(pointer), reason)
/* An output is not sent, because it need not be initialised. */
#define ADD_OUTPUT(call, pointer, reason) add_area(call, pointer, 0, sizeof *(pointer), reason)

/* A socket with its identity, because the program may close the descriptor and reuse its number. */
struct endpoint {
    int fd; /* -1 once closed, as in a forked child */
    dev_t device;
    ino_t inode;
};

/* A socket to an agent, which carries one call at a time. */
struct channel {
    struct channel *next;
    struct agent *agent;
    struct endpoint socket;
    bool busy;
    bool checked;      /* the socket was ours, and the call has not waited since */
    size_t start, end; /* of the unread bytes in buffer */
    char buffer[8192];
};

/* agents.c */
enum outcome { COMPLETED, ABANDONED, AGENT_LOST };
MQLONG acquire_channel(MQHCONN hconn, struct channel **channel);
void release_channel(struct channel *channel, enum outcome outcome);

/* endpoint.c */
struct endpoint adopt_socket(int fd);
bool is_ours(const struct endpoint *endpoint);
void close_socket(struct endpoint *endpoint);

/* threads.c */
bool bind_to_thread(MQHCONN hconn);
void unbind_from_thread(MQHCONN hconn);

/* spawn.c */
int open_pair(int type, int pair[2]);
int spawn_agent(int generation);

/* exchange.c */
enum outcome run(struct call *call, MQLONG *cc, MQLONG *rc);

#endif
