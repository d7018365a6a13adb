/* How a program finds its queue manager. ../connect_test.go defines the channels and writes the files. */
#include "check.h"

static struct parameters {
    MQCNO cno;
    MQCD cd;
    MQSCO sco;
    MQCSP csp;
} p;

static void reset(const char *channel) {
    p.cno = (MQCNO){MQCNO_DEFAULT};
    p.cd = (MQCD){MQCD_CLIENT_CONN_DEFAULT};
    p.sco = (MQSCO){MQSCO_DEFAULT};
    p.csp = (MQCSP){MQCSP_DEFAULT};
    p.cno.Version = MQCNO_CURRENT_VERSION;
    p.cd.Version = MQCD_VERSION_13;
    p.sco.Version = MQSCO_CURRENT_VERSION;
    p.cno.SSLConfigPtr = &p.sco;
    p.cno.SecurityParmsOffset = offsetof(struct parameters, csp);
    if (channel) {
        p.cno.ClientConnPtr = &p.cd;
        SET(p.cd.ChannelName, channel);
        SET(p.cd.ConnectionName, getenv("CONNAME"));
    }
}

#define REFUSED(reason) FAILS(reason, MQCONNX, QM, &p.cno, &(MQHCONN){0})
#define USES(channel) CHECK(uses(channel))

static int uses(const char *channel) {
    MQHCONN c;
    MQCONNX(QM, &p.cno, &c, &cc, &rc);
    if (cc != MQCC_OK)
        return 0;
    CHECK(STARTS(p.cno.ConnectionId, "AMQ"));
    open_queue(c, "Q", IN_OUT);
    harness("await DISPLAY QSTATUS(Q) TYPE(HANDLE) ALL|CHANNEL(%s)", channel);
    OK(MQDISC, &c);
    return 1;
}

SCENARIO(channel_sources) {
    char server[100];
    snprintf(server, sizeof server, "VARIABLE/TCP/%s", getenv("CONNAME"));
    FAILS(MQRC_Q_MGR_NAME_ERROR, MQCONN, "UNKNOWN", &(MQHCONN){0});
    reset(NULL);
    setenv("MQCHLTAB", "table.json", 1);
    USES(" ");
    setenv("MQ_CONNECT_TYPE", "CLIENT", 1);
    USES("TABLE");
    p.cno.Options = MQCNO_LOCAL_BINDING;
    USES(" ");
    unsetenv("MQ_CONNECT_TYPE");
    setenv("QMGRD_DATA", "elsewhere", 1);
    REFUSED(MQRC_Q_MGR_NAME_ERROR);
    reset(NULL);
    USES("TABLE");
    setenv("MQCHLTAB", "exits.json", 1);
    REFUSED(MQRC_CHANNEL_CONFIG_ERROR);
    setenv("MQCHLTAB", "binary.tab", 1);
    REFUSED(MQRC_CCDT_URL_ERROR);
    CHECK(chdir("configured") == 0 && unsetenv("MQCLNTCF") == 0);
    USES("INI");
    setenv("MQSERVER", server, 1);
    USES("VARIABLE");
    p.cno.CCDTUrlPtr = "../table.json";
    p.cno.CCDTUrlLength = strlen(p.cno.CCDTUrlPtr);
    USES("TABLE");
    reset("CD");
    USES("CD");
    SET(p.cd.SecurityExit, "exit(entry)");
    REFUSED(MQRC_CD_ERROR);
    reset("CD");
    p.cd.QuantumSafeRequired = 1;
    REFUSED(MQRC_CD_ERROR);
    reset("MISSING");
    REFUSED(MQRC_UNKNOWN_CHANNEL_NAME);
}

SCENARIO(wrong_settings) {
    reset(NULL);
    USES(" ");
    reset("CD");
    USES("CD");
    FAILS(MQRC_Q_MGR_NAME_ERROR, MQCONNX, "OTHER", &p.cno, &(MQHCONN){0});
    reset(NULL);
    p.cno.Options = MQCNO_CLIENT_BINDING;
    setenv("MQSERVER", "VARIABLE/TCP/127.0.0.1:1", 1);
    REFUSED(MQRC_HOST_NOT_AVAILABLE);
    setenv("MQCLNTCF", "word.ini", 1);
    REFUSED(MQRC_ENVIRONMENT_ERROR);
    setenv("MQCLNTCF", "unit.ini", 1);
    REFUSED(MQRC_ENVIRONMENT_ERROR);
}

SCENARIO(credentials) {
    for (int client = 0; client < 2; client++) {
        reset(client ? "CD" : NULL);
        p.csp.AuthenticationType = MQCSP_AUTH_USER_ID_AND_PWD;
        p.csp.CSPUserIdPtr = "chief";
        p.csp.CSPUserIdLength = 5;
        p.csp.CSPPasswordPtr = "a long password";
        p.csp.CSPPasswordLength = strlen(p.csp.CSPPasswordPtr);
        USES(client ? "CD" : " ");
        p.csp.CSPPasswordLength--;
        REFUSED(MQRC_NOT_AUTHORIZED);
        p.csp.AuthenticationType = MQCSP_AUTH_ID_TOKEN;
        REFUSED(MQRC_CSP_ERROR);
    }
}

SCENARIO(distant_credentials) {
    reset("CD");
    USES("CD");
    p.csp.AuthenticationType = MQCSP_AUTH_USER_ID_AND_PWD;
    p.csp.CSPUserIdPtr = "chief";
    p.csp.CSPUserIdLength = 5;
    p.csp.CSPPasswordPtr = "a long password";
    p.csp.CSPPasswordLength = strlen(p.csp.CSPPasswordPtr);
    REFUSED(MQRC_PASSWORD_PROTECTION_ERROR);
}

static void reset_tls(const char *channel, const char *keys) {
    reset(channel);
    SET(p.cd.SSLCipherSpec, "ANY_TLS12_OR_HIGHER");
    SET(p.sco.KeyRepository, keys);
}

SCENARIO(tls) {
    reset_tls("SECURE", "keys");
    p.cd.SSLPeerNamePtr = "CN=server";
    p.cd.SSLPeerNameLength = 9;
    USES("SECURE");
    p.cd.SSLPeerNamePtr = "CN=forged";
    REFUSED(MQRC_SSL_PEER_NAME_MISMATCH);
    p.sco.AuthInfoRecCount = 1;
    REFUSED(MQRC_AUTH_INFO_REC_COUNT_ERROR);
    p.sco.EncryptionPolicySuiteB[0] = MQ_SUITE_B_128_BIT;
    REFUSED(MQRC_SUITE_B_ERROR);
    p.sco.FipsRequired = MQSSL_FIPS_YES;
    REFUSED(MQRC_SSL_INITIALIZATION_ERROR);

    reset_tls("SECURE", "stashed");
    USES("SECURE");
    reset_tls("SECURE", "store.p12");
    REFUSED(MQRC_KEY_REPOSITORY_ERROR);
    p.sco.KeyRepoPasswordPtr = "secret";
    p.sco.KeyRepoPasswordLength = 6;
    USES("SECURE");
    SET(p.sco.CertificateLabel, "missing");
    REFUSED(MQRC_KEY_REPOSITORY_ERROR);
    p.sco.Version = MQSCO_VERSION_4; /* which has no label */
    setenv("MQKEYRPWD", "secret", 1);
    USES("SECURE");
    reset_tls("SECURE", "distrusting");
    REFUSED(MQRC_SSL_INITIALIZATION_ERROR);
    p.sco.CertificateValPolicy = MQ_CERT_VAL_POLICY_NONE;
    USES("SECURE");
    reset("SECURE");
    REFUSED(MQRC_SSL_INITIALIZATION_ERROR);
    reset_tls("SECURE", ".");
    REFUSED(MQRC_KEY_REPOSITORY_ERROR);
    reset_tls("SECURE", "keys.kdb");
    REFUSED(MQRC_KEY_REPOSITORY_ERROR);

    reset_tls("CD", ""); /* this channel would accept plain text */
    REFUSED(MQRC_KEY_REPOSITORY_ERROR);
    setenv("MQSSLKEYR", "keys", 1);
    REFUSED(MQRC_SSL_INITIALIZATION_ERROR);
    reset(NULL);
    p.cno.Options = MQCNO_CLIENT_BINDING;
    setenv("MQCCDTURL", "secure.json", 1);
    USES("SECURE");

    setenv("MQCCDTURL", "unchecked.json", 1); /* nothing would check these peer names */
    REFUSED(MQRC_CHANNEL_CONFIG_ERROR);
    reset("CD");
    p.cd.SSLPeerNamePtr = "CN=server";
    p.cd.SSLPeerNameLength = 9;
    REFUSED(MQRC_CD_ERROR);
}

SCENARIO(channel_limit) {
    static char message[20000];
    MQHCONN c, local = connect_with(MQCNO_HANDLE_SHARE_BLOCK);
    MQGMO gmo = {MQGMO_DEFAULT};
    MQLONG length = 0;
    reset("CD");
    p.cd.MaxMsgLength = sizeof message / 2;
    OK(MQCONNX, QM, &p.cno, &c);
    MQHOBJ q = open_queue(c, "Q", IN_OUT);
    FAILS(MQRC_DATA_LENGTH_ERROR, MQPUT, c, q, NEW(MQMD), NEW(MQPMO), sizeof message, message);
    OK(MQPUT, local, open_queue(local, "Q", IN_OUT), NEW(MQMD), NEW(MQPMO), sizeof message, message);
    gmo.Options = MQGMO_ACCEPT_TRUNCATED_MSG;
    FAILS(MQRC_DATA_LENGTH_ERROR, MQGET, c, q, NEW(MQMD), &gmo, sizeof message, message, &length);
    CHECK(depth(c, q) == 1);
}

SCENARIO(missing_agent) {
    FAILS(MQRC_Q_MGR_NOT_AVAILABLE, MQCONN, QM, &(MQHCONN){0});
}

SCENARIO(client_library) {
    reset(NULL);
    REFUSED(MQRC_Q_MGR_NAME_ERROR);
    reset("CD");
    USES("CD");
}

/* The kernel treats a program that starts with another effective group like one with the setgid bit. */
SCENARIO(privileged_program) {
    reset(NULL);
    if (getegid() == getgid()) {
        USES(" ");
        CHECK(setegid(getgid() + 1) == 0);
        CHECK(execl("/proc/self/exe", "scenarios", "privileged_program", (char *)NULL) == 0);
    }
    REFUSED(MQRC_Q_MGR_NAME_ERROR);
    reset("CD");
    USES("CD");
}

SCENARIO(tokens) {
    for (int client = 0; client < 2; client++) {
        reset(client ? "CD" : NULL);
        p.csp.Version = MQCSP_VERSION_3;
        p.csp.AuthenticationType = MQCSP_AUTH_ID_TOKEN;
        p.csp.TokenPtr = getenv("TOKEN");
        p.csp.TokenLength = strlen(p.csp.TokenPtr);
        USES(client ? "CD" : " ");
        p.csp.TokenLength -= 4;
        REFUSED(MQRC_NOT_AUTHORIZED);
    }
}

SCENARIO(default_queue_manager) {
    MQHCONN c = connect_with(0), same;
    WARNS(MQRC_ALREADY_CONNECTED, MQCONN, " ", &same);
    CHECK(same == c);
}
