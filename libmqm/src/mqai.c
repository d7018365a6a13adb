/* The MQAI is not implemented. Its functions exist because some bindings link against them without calling them. */
#define QMGRD_NO_PROTOTYPES
#include "library.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

/* Every parameter before the two codes is an integer or a pointer, which take the same place in a call. */
#define AFTER_1 void *p1
#define AFTER_2 AFTER_1, void *p2
#define AFTER_3 AFTER_2, void *p3
#define AFTER_4 AFTER_3, void *p4
#define AFTER_5 AFTER_4, void *p5
#define AFTER_6 AFTER_5, void *p6
#define AFTER_7 AFTER_6, void *p7
#define AFTER_8 AFTER_7, void *p8

#define UNSUPPORTED(name, count)                                                                                       \
    ENTRY name(AFTER_##count, MQLONG *cc, MQLONG *rc) {                                                                \
        run(&(struct call){.refusal = MQRC_FUNCTION_NOT_SUPPORTED}, cc, rc);                                           \
        RETURN;                                                                                                        \
    }

UNSUPPORTED(mqAddBag, 3)
UNSUPPORTED(mqAddByteString, 4)
UNSUPPORTED(mqAddByteStringFilter, 5)
UNSUPPORTED(mqAddInquiry, 2)
UNSUPPORTED(mqAddInteger, 3)
UNSUPPORTED(mqAddInteger64, 3)
UNSUPPORTED(mqAddIntegerFilter, 4)
UNSUPPORTED(mqAddString, 4)
UNSUPPORTED(mqAddStringFilter, 5)
UNSUPPORTED(mqBagToBuffer, 5)
UNSUPPORTED(mqBufferToBag, 4)
UNSUPPORTED(mqClearBag, 1)
UNSUPPORTED(mqCountItems, 3)
UNSUPPORTED(mqCreateBag, 2)
UNSUPPORTED(mqDeleteBag, 1)
UNSUPPORTED(mqDeleteItem, 3)
UNSUPPORTED(mqExecute, 7)
UNSUPPORTED(mqGetBag, 5)
UNSUPPORTED(mqInquireBag, 4)
UNSUPPORTED(mqInquireByteString, 6)
UNSUPPORTED(mqInquireByteStringFilter, 7)
UNSUPPORTED(mqInquireInteger, 4)
UNSUPPORTED(mqInquireInteger64, 4)
UNSUPPORTED(mqInquireIntegerFilter, 5)
UNSUPPORTED(mqInquireItemInfo, 5)
UNSUPPORTED(mqInquireString, 7)
UNSUPPORTED(mqInquireStringFilter, 8)
UNSUPPORTED(mqPad, 3)
UNSUPPORTED(mqPutBag, 5)
UNSUPPORTED(mqSetByteString, 5)
UNSUPPORTED(mqSetByteStringFilter, 6)
UNSUPPORTED(mqSetInteger, 4)
UNSUPPORTED(mqSetInteger64, 4)
UNSUPPORTED(mqSetIntegerFilter, 5)
UNSUPPORTED(mqSetString, 5)
UNSUPPORTED(mqSetStringFilter, 6)
UNSUPPORTED(mqTrim, 3)
UNSUPPORTED(mqTruncateBag, 2)
