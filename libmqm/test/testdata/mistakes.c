/* Bad arguments give reason codes. */
#include "check.h"

#include <cmqbc.h>
#include <sys/mman.h>

SCENARIO(null_pointers) {
    MQHCONN c = connect_with(0), other;
    MQHOBJ q = open_queue(c, "Q", IN_OUT), h = MQHO_NONE;
    MQLONG n = 0;
    FAILS(MQRC_Q_MGR_NAME_ERROR, MQCONN, NULL, &other);
    FAILS(MQRC_HCONN_ERROR, MQCONN, QM, NULL);
    FAILS(MQRC_CNO_ERROR, MQCONNX, QM, NULL, &other);
    FAILS(MQRC_HCONN_ERROR, MQDISC, NULL);
    FAILS(MQRC_OD_ERROR, MQOPEN, c, NULL, IN_OUT, &h);
    FAILS(MQRC_HOBJ_ERROR, MQOPEN, c, NEW(MQOD), IN_OUT, NULL);
    FAILS(MQRC_HOBJ_ERROR, MQCLOSE, c, NULL, 0);
    FAILS(MQRC_MD_ERROR, MQPUT, c, q, NULL, NEW(MQPMO), 0, NULL);
    FAILS(MQRC_PMO_ERROR, MQPUT, c, q, NEW(MQMD), NULL, 0, NULL);
    FAILS(MQRC_BUFFER_ERROR, MQPUT, c, q, NEW(MQMD), NEW(MQPMO), 1, NULL);
    FAILS(MQRC_BUFFER_LENGTH_ERROR, MQPUT, c, q, NEW(MQMD), NEW(MQPMO), -1, "");
    FAILS(MQRC_OD_ERROR, MQPUT1, c, NULL, NULL, NULL, 0, NULL);
    FAILS(MQRC_GMO_ERROR, MQGET, c, q, NEW(MQMD), NULL, 0, NULL, &n);
    FAILS(MQRC_BUFFER_ERROR, MQGET, c, q, NEW(MQMD), NEW(MQGMO), 1, NULL, &n);
    FAILS(MQRC_DATA_LENGTH_ERROR, MQGET, c, q, NEW(MQMD), NEW(MQGMO), 0, NULL, NULL);
    FAILS(MQRC_SELECTOR_ERROR, MQINQ, c, q, 1, NULL, 0, NULL, 0, NULL);
    FAILS(MQRC_INT_ATTRS_ARRAY_ERROR, MQINQ, c, q, 1, &n, 1, NULL, 0, NULL);
    FAILS(MQRC_CHAR_ATTRS_ERROR, MQSET, c, q, 1, &n, 0, NULL, 1, NULL);
    FAILS(MQRC_SD_ERROR, MQSUB, c, NULL, &h, &h);
    FAILS(MQRC_HOBJ_ERROR, MQSUBRQ, c, h, MQSR_ACTION_PUBLICATION, NULL);
    FAILS(MQRC_STS_ERROR, MQSTAT, c, 0, NULL);
    FAILS(MQRC_CBD_ERROR, MQCB, c, MQOP_REGISTER, NULL, q, NULL, NULL);
    FAILS(MQRC_CALLBACK_ROUTINE_ERROR, MQCB, c, MQOP_REGISTER, NEW(MQCBD), q, NULL, NEW(MQGMO));
    FAILS(MQRC_CTLO_ERROR, MQCTL, c, MQOP_START, NULL);
    FAILS(MQRC_CMHO_ERROR, MQCRTMH, c, NULL, NULL);
    FAILS(MQRC_HMSG_ERROR, MQDLTMH, c, NULL, NULL);
    FAILS(MQRC_SMPO_ERROR, MQSETMP, c, 1, NULL, NULL, NULL, MQTYPE_STRING, MQVL_NULL_TERMINATED, NULL);
    FAILS(MQRC_IMPO_ERROR, MQINQMP, c, 1, NULL, NULL, NULL, NULL, 1, NULL, NULL);
    FAILS(MQRC_PROPERTY_NAME_ERROR, MQDLTMP, c, 1, NEW(MQDMPO), NULL);
    FAILS(MQRC_MHBO_ERROR, MQMHBUF, c, 1, NULL, NULL, NULL, 1, NULL, NULL);
    FAILS(MQRC_BMHO_ERROR, MQBUFMH, c, 1, NULL, NULL, 1, NULL, NULL);
    FAILS(MQRC_FUNCTION_NOT_SUPPORTED, mqCreateBag, 0, NULL);
    FAILS(MQRC_FUNCTION_NOT_SUPPORTED, mqExecute, c, 0, 0, 0, 0, 0, 0);
    MQPUT(c, q, NEW(MQMD), NEW(MQPMO), 0, NULL, NULL, NULL);
    CHECK(depth(c, q) == 0);
}

SCENARIO(wrong_structures) {
    MQHCONN c = connect_with(0);
    MQHOBJ q = open_queue(c, "Q", IN_OUT), h = 0;
    FAILS(MQRC_OD_ERROR, MQOPEN, c, NEW(MQMD), IN_OUT, &h);
    FAILS(MQRC_MD_ERROR, MQPUT, c, q, NEW(MQPMO), NEW(MQPMO), 0, NULL);
    FAILS(MQRC_PMO_ERROR, MQPUT, c, q, NEW(MQMD), NEW(MQGMO), 0, NULL);
    MQOD od = {MQOD_DEFAULT};
    const MQLONG versions[] = {-1, 0, MQOD_CURRENT_VERSION + 1, 1 << 30};
    for (int i = 0; i < 4; i++) {
        od.Version = versions[i];
        FAILS(MQRC_OD_ERROR, MQOPEN, c, &od, IN_OUT, &h);
    }
    od.Version = MQOD_VERSION_4;
    od.RecsPresent = 2;
    FAILS(MQRC_OBJECT_RECORDS_ERROR, MQOPEN, c, &od, MQOO_OUTPUT, &h);
    od.RecsPresent = 0;
    od.ObjectString.VSLength = 5;
    FAILS(MQRC_OBJECT_STRING_ERROR, MQOPEN, c, &od, IN_OUT, &h);
}

/* Copies bytes to the end of a page, after which every access faults. */
static void *at_edge(const void *from, size_t length) {
    size_t page = sysconf(_SC_PAGESIZE);
    // cppcheck-suppress invalidFunctionArg
    char *pages = mmap(NULL, 2 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    CHECK(pages != MAP_FAILED && mprotect(pages + page, page, PROT_NONE) == 0);
    return memcpy(pages + page - length, from, length);
}

#define SHORT(type) at_edge(&(type){type##_DEFAULT}, type##_LENGTH_1)

SCENARIO(short_structures) {
    MQHCONN c;
    MQHOBJ q;
    MQLONG length = 0;
    MQOD od = {MQOD_DEFAULT};
    memcpy(od.ObjectName, "Q\0rubbish", 9);
    OK(MQCONNX, at_edge(QM, sizeof QM), SHORT(MQCNO), &c);
    OK(MQOPEN, c, at_edge(&od, MQOD_LENGTH_1), IN_OUT, &q);
    FAILS(MQRC_BUFFER_ERROR, MQPUT, c, q, SHORT(MQMD), SHORT(MQPMO), 2, at_edge("a", 1));
    OK(MQPUT, c, q, SHORT(MQMD), SHORT(MQPMO), 1, at_edge("a", 1));
    OK(MQGET, c, q, SHORT(MQMD), SHORT(MQGMO), 1, at_edge("?", 1), &length);
    OK(MQSTAT, c, MQSTAT_TYPE_ASYNC_ERROR, SHORT(MQSTS));
}

SCENARIO(stale_handles) {
    FAILS(MQRC_HCONN_ERROR, MQCMIT, 12345);
    MQHCONN c = connect_with(0), same;
    WARNS(MQRC_ALREADY_CONNECTED, MQCONN, QM, &same);
    CHECK(same == c && connect_with(MQCNO_HANDLE_SHARE_BLOCK) != c);
    MQHOBJ q = open_queue(c, "Q", IN_OUT), stale = q;
    OK(MQCLOSE, c, &q, 0);
    CHECK(q == MQHO_UNUSABLE_HOBJ && open_queue(c, "Q", IN_OUT) != stale);
    FAILS(MQRC_HOBJ_ERROR, MQPUT, c, stale, NEW(MQMD), NEW(MQPMO), 0, NULL);
    FAILS(MQRC_HOBJ_ERROR, MQCLOSE, c, &q, 0);
    OK(MQDISC, &c);
    CHECK(c == MQHC_UNUSABLE_HCONN && connect_with(0) != same);
    FAILS(MQRC_HCONN_ERROR, MQCMIT, same);
    FAILS(MQRC_HCONN_ERROR, MQDISC, &c);
    FAILS(MQRC_HCONN_ERROR, MQCMIT, MQHC_UNASSOCIATED_HCONN);
}

SCENARIO(oversized_call) {
    const MQLONG length = 65 << 20; /* allowed once, but not twice */
    char *area = calloc(1, length);
    CHECK(area);
    MQHCONN c = connect_with(MQCNO_NONE);
    MQOD od = {MQOD_DEFAULT};
    od.Version = MQOD_VERSION_4;
    od.ObjectString.VSPtr = area;
    od.ObjectString.VSLength = length;
    FAILS(MQRC_DATA_LENGTH_ERROR, MQPUT1, c, &od, NEW(MQMD), NEW(MQPMO), length, area);
    OK(MQCMIT, c);
    free(area);
}
