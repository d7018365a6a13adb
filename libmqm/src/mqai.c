/* The MQAI is not implemented. Its functions exist because some bindings link against them without calling them. */
#include "library.h"

#include <cmqbc.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"

#define UNSUPPORTED(name, ...)                                                                                         \
    ENTRY name(__VA_ARGS__, MQLONG *cc, MQLONG *rc) {                                                                  \
        run(&(struct call){.refusal = MQRC_FUNCTION_NOT_SUPPORTED}, cc, rc);                                           \
        RETURN;                                                                                                        \
    }

MQAI_FUNCTIONS(UNSUPPORTED)
