/* The calls on a connection as a whole. */
#include "library.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#ifndef CLIENT_ONLY
#define CLIENT_ONLY 0
#endif

/* Returns the program's name, its directory and its environment, each string followed by a NUL. */
static char *describe_program(size_t *length) {
    char *text = NULL;
    FILE *out = open_memstream(&text, length);
    if (!out)
        return NULL;
    char *directory = getcwd(NULL, 0);
    fprintf(out, "%s%c%s%c", program_invocation_short_name, 0, directory ? directory : "", 0);
    free(directory);
    for (char **variable = environ; variable && *variable; variable++)
        fprintf(out, "%s%c", *variable, 0);
    bool failed = ferror(out);
    if (fclose(out) == 0 && !failed)
        return text;
    free(text);
    return NULL;
}

static void add_text(struct call *call, void *base, void *pointer, MQLONG offset, MQLONG length, MQLONG reason) {
    add_area(call, locate(call, base, pointer, offset, reason), length, 0, reason);
}

static void add_cd(struct call *call, MQCD *cd) {
    if (add_optional(call, cd, &cd_layout) >= MQCD_VERSION_7)
        add_area(call, cd->SSLPeerNamePtr, cd->SSLPeerNameLength, 0, MQRC_CD_ERROR);
    else
        add_absent(call, 1);
}

static void add_sco(struct call *call, MQSCO *sco) {
    if (add_optional(call, sco, &sco_layout) >= MQSCO_VERSION_6)
        add_text(call, sco, sco->KeyRepoPasswordPtr, sco->KeyRepoPasswordOffset, sco->KeyRepoPasswordLength,
                 MQRC_SCO_ERROR);
    else
        add_absent(call, 1);
}

static void add_csp(struct call *call, MQCSP *csp) {
    MQLONG version = add_optional(call, csp, &csp_layout);
    if (version >= MQCSP_VERSION_3 && csp->AuthenticationType == MQCSP_AUTH_ID_TOKEN) {
        add_absent(call, 1); /* the token takes the place of the password */
        add_text(call, csp, csp->TokenPtr, csp->TokenOffset, csp->TokenLength, MQRC_CSP_ERROR);
        return;
    }
    if (!version || csp->AuthenticationType != MQCSP_AUTH_USER_ID_AND_PWD) {
        add_absent(call, 2);
        return;
    }
    add_text(call, csp, csp->CSPUserIdPtr, csp->CSPUserIdOffset, csp->CSPUserIdLength, MQRC_CSP_ERROR);
    add_text(call, csp, csp->CSPPasswordPtr, csp->CSPPasswordOffset, csp->CSPPasswordLength, MQRC_CSP_ERROR);
}

static void add_cno(struct call *call, MQCNO *cno) {
    MQLONG version = add_struct(call, cno, &cno_layout);
    MQCNO all = {MQCNO_DEFAULT}; /* the fields of later versions refer to nothing */
    if (version)
        memcpy(&all, cno, cno_layout.lengths[version - 1]);
    add_cd(call, locate(call, cno, all.ClientConnPtr, all.ClientConnOffset, MQRC_CLIENT_CONN_ERROR));
    add_sco(call, locate(call, cno, all.SSLConfigPtr, all.SSLConfigOffset, MQRC_SSL_CONFIG_ERROR));
    add_csp(call, locate(call, cno, all.SecurityParmsPtr, all.SecurityParmsOffset, MQRC_CNO_ERROR));
    add_text(call, cno, all.CCDTUrlPtr, all.CCDTUrlOffset, all.CCDTUrlLength, MQRC_CCDT_URL_ERROR);
    add_optional(call, locate(call, cno, all.BalanceParmsPtr, all.BalanceParmsOffset, MQRC_CNO_ERROR), &bno_layout);
}

static void connect_with(char *name, MQCNO *cno, MQHCONN *hconn, MQLONG *cc, MQLONG *rc) {
    struct call call = CALL(CONN, MQHC_UNASSOCIATED_HCONN);
    char notices[2048] = "";
    size_t length = 0;
    char *program = describe_program(&length);
    if (!program)
        refuse(&call, MQRC_STORAGE_NOT_AVAILABLE);
    if (!hconn)
        refuse(&call, MQRC_HCONN_ERROR);
    struct {
        MQHCONN hconn;
        MQBOOL newly_bound;
    } result = {MQHC_UNUSABLE_HCONN, false};
    ADD_VARIABLE(&call, &result, MQRC_HCONN_ERROR);
    add_buffer(&call, notices, 0, sizeof notices - 1);
    add_area(&call, name, name ? (int64_t)strnlen(name, MQ_Q_MGR_NAME_LENGTH) : -1, 0, MQRC_Q_MGR_NAME_ERROR);
    add_number(&call, CLIENT_ONLY);
    add_area(&call, program, length, 0, MQRC_STORAGE_NOT_AVAILABLE);
    add_cno(&call, cno);
    add_number(&call, getauxval(AT_SECURE) != 0);
    if (run(&call, cc, rc) == AGENT_LOST) /* perhaps long before this call; the second attempt starts another */
        run(&call, cc, rc);
    free(program);
    if (result.newly_bound && !bind_to_thread(result.hconn)) {
        result.hconn = MQHC_UNUSABLE_HCONN;
        *cc = MQCC_FAILED;
        *rc = MQRC_STORAGE_NOT_AVAILABLE;
    }
    if (hconn)
        *hconn = result.hconn;
    if (notices[0])
        fputs(notices, stderr);
}

ENTRY MQCONN(PMQCHAR name, PMQHCONN hconn, PMQLONG cc, PMQLONG rc) {
    MQCNO cno = {MQCNO_DEFAULT};
    connect_with(name, &cno, hconn, cc, rc);
    RETURN;
}

ENTRY MQCONNX(PMQCHAR name, PMQCNO cno, PMQHCONN hconn, PMQLONG cc, PMQLONG rc) {
    connect_with(name, cno, hconn, cc, rc);
    RETURN;
}

ENTRY MQDISC(PMQHCONN hconn, PMQLONG cc, PMQLONG rc) {
    struct call call = CALL(DISC, hconn ? *hconn : MQHC_UNUSABLE_HCONN);
    ADD_VARIABLE(&call, hconn, MQRC_HCONN_ERROR);
    add_number(&call, false); /* see abandon */
    run(&call, cc, rc);
    if (hconn && *hconn == MQHC_UNUSABLE_HCONN)
        unbind_from_thread(call.request.hconn);
    RETURN;
}

ENTRY MQBEGIN(IN(MQHCONN) hconn, PMQVOID bo, PMQLONG cc, PMQLONG rc) {
    struct call call = CALL(BEGIN, VALUE(hconn));
    add_optional(&call, bo, &bo_layout);
    run(&call, cc, rc);
    RETURN;
}

ENTRY MQCMIT(IN(MQHCONN) hconn, PMQLONG cc, PMQLONG rc) {
    struct call call = CALL(CMIT, VALUE(hconn));
    run(&call, cc, rc);
    RETURN;
}

ENTRY MQBACK(IN(MQHCONN) hconn, PMQLONG cc, PMQLONG rc) {
    struct call call = CALL(BACK, VALUE(hconn));
    run(&call, cc, rc);
    RETURN;
}

ENTRY MQSTAT(IN(MQHCONN) hconn, IN(MQLONG) type, PMQVOID status, PMQLONG cc, PMQLONG rc) {
    struct call call = CALL(STAT, VALUE(hconn));
    MQSTS *sts = status;
    add_number(&call, VALUE(type));
    if (add_struct(&call, sts, &sts_layout) >= MQSTS_VERSION_2) {
        add_string(&call, sts, &sts->ObjectString, OUTPUT, MQRC_OBJECT_STRING_ERROR);
        add_string(&call, sts, &sts->SubName, OUTPUT, MQRC_SUB_NAME_ERROR);
    }
    run(&call, cc, rc);
    RETURN;
}
