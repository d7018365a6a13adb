/* Message handles. */
#include "check.h"

static MQHMSG create(MQHCONN c) {
    MQHMSG hmsg = 0;
    OK(MQCRTMH, c, NEW(MQCMHO), &hmsg);
    return hmsg;
}

static void set(MQHCONN c, MQHMSG hmsg, char *name, MQLONG type, MQLONG length, void *value) {
    OK(MQSETMP, c, hmsg, NEW(MQSMPO), &STRING(name), NEW(MQPD), type, length, value);
}

static int has(MQHCONN c, MQHMSG hmsg, char *name, MQLONG type, MQLONG length, const void *value) {
    char found[100];
    MQLONG found_type = MQTYPE_AS_SET, found_length;
    MQINQMP(c, hmsg, NEW(MQIMPO), &STRING(name), NEW(MQPD), &found_type, sizeof found, found, &found_length, &cc, &rc);
    return cc == MQCC_OK && found_type == type && found_length == length && memcmp(found, value, length) == 0;
}

SCENARIO(properties_travel) {
    struct {
        char *name;
        MQLONG type, length;
        void *value;
    } all[] = {
        {"text", MQTYPE_STRING, 5, "<\xc3\xa9&>"},
        {"bytes", MQTYPE_BYTE_STRING, 3, "a\0b"},
        {"nothing", MQTYPE_NULL, 0, ""},
        {"flag", MQTYPE_BOOLEAN, 4, &(MQLONG){1}},
        {"tiny", MQTYPE_INT8, 1, &(MQINT8){-3}},
        {"small", MQTYPE_INT16, 2, &(MQINT16){-300}},
        {"large", MQTYPE_INT64, 8, &(MQINT64){-5000000000}},
        {"single", MQTYPE_FLOAT32, 4, &(float){0.1f}},
        {"my.precise", MQTYPE_FLOAT64, 8, &(double){0.1}},
        {"Root.MQMD.Priority", MQTYPE_INT32, 4, &(MQLONG){3}},
    };
    MQHCONN c = connect_with(0);
    MQHOBJ q = open_queue(c, "Q", IN_OUT);
    MQMD md = {MQMD_DEFAULT};
    MQPMO pmo = {MQPMO_DEFAULT};
    MQGMO gmo = {MQGMO_DEFAULT};
    pmo.Version = MQPMO_VERSION_3;
    pmo.OriginalMsgHandle = create(c);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        set(c, pmo.OriginalMsgHandle, all[i].name, all[i].type, all[i].length, all[i].value);
    SET(md.Format, MQFMT_STRING);
    OK(MQPUT, c, q, &md, &pmo, 4, "body");
    CHECK(STARTS(md.Format, MQFMT_STRING) && md.CodedCharSetId == MQCCSI_Q_MGR &&
          md.Priority == MQPRI_PRIORITY_AS_Q_DEF);

    char body[4];
    MQLONG length = 0;
    gmo.Version = MQGMO_VERSION_4;
    gmo.Options = MQGMO_PROPERTIES_IN_HANDLE;
    FAILS(MQRC_HMSG_ERROR, MQGET, c, q, &md, &gmo, 4, body, &length);
    gmo.MsgHandle = create(MQHC_UNASSOCIATED_HCONN);
    WARNS(MQRC_TRUNCATED_MSG_FAILED, MQGET, c, q, &md, &gmo, 3, body, &length);
    CHECK(length == 4);
    OK(MQGET, c, q, &md, &gmo, 4, body, &length);
    CHECK(length == 4 && STARTS(body, "body") && STARTS(md.Format, MQFMT_STRING) && md.Priority == 3);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        CHECK(has(c, gmo.MsgHandle, all[i].name, all[i].type, all[i].length, all[i].value));

    pmo.Action = MQACTP_REPLY;
    pmo.OriginalMsgHandle = gmo.MsgHandle;
    OK(MQPUT, c, q, NULL, &pmo, 2, "re");
    OK(MQGET, c, q, NULL, &gmo, 4, body, &length);
    CHECK(has(c, gmo.MsgHandle, "Root.MQMD.CorrelId", MQTYPE_BYTE_STRING, sizeof md.MsgId, md.MsgId));
    CHECK(!has(c, gmo.MsgHandle, "nothing", MQTYPE_NULL, 0, "") && rc == MQRC_PROPERTY_NOT_AVAILABLE);
}

SCENARIO(property_calls) {
    MQHCONN c = connect_with(0);
    MQHMSG first = create(c), second = create(c), stale = first;
    MQIMPO impo = {MQIMPO_DEFAULT};
    MQMD md = {MQMD_DEFAULT};
    MQLONG type = MQTYPE_INT32, number, length = 0;
    char name[10], buffer[200];
    set(c, first, "count", MQTYPE_STRING, MQVL_NULL_TERMINATED, "42");
    set(c, first, "other", MQTYPE_STRING, 1, "x");
    impo.Options = MQIMPO_CONVERT_TYPE;
    impo.ReturnedName = ROOM(name);
    OK(MQINQMP, c, first, &impo, &STRING("%"), NEW(MQPD), &type, sizeof number, &number, &length);
    CHECK(number == 42 && impo.ReturnedName.VSLength == 5 && STARTS(name, "count"));
    FAILS(MQRC_PROPERTY_VALUE_TOO_BIG, MQINQMP, c, first, NEW(MQIMPO), &STRING("count"), NEW(MQPD), &type, 1, buffer,
          &length);
    CHECK(length == 2);
    FAILS(MQRC_PROPERTY_NAME_LENGTH_ERR, MQINQMP, c, first, &impo, &STRING(""), NEW(MQPD), &type, 0, NULL, &length);
    FAILS(MQRC_BUFFER_LENGTH_ERROR, MQSETMP, c, first, NEW(MQSMPO), &STRING("n"), NEW(MQPD), MQTYPE_INT64, 4, &number);
    FAILS(MQRC_PROPERTY_NAME_ERROR, MQSETMP, c, first, NEW(MQSMPO), &STRING("Root.MQMD.No"), NEW(MQPD), MQTYPE_INT32, 4,
          &number);

    FAILS(MQRC_PROPERTY_VALUE_TOO_BIG, MQMHBUF, c, first, NEW(MQMHBO), &STRING("c%"), &md, 0, NULL, &length);
    OK(MQMHBUF, c, first, NEW(MQMHBO), &STRING("c%"), &md, length, buffer, &length);
    CHECK(STARTS(md.Format, MQFMT_RF_HEADER_2));
    MQBMHO bmho = {MQBMHO_DEFAULT};
    bmho.Options = MQBMHO_DELETE_PROPERTIES;
    buffer[length] = '!';
    OK(MQBUFMH, c, second, &bmho, &md, length + 1, buffer, &length);
    CHECK(length == 1 && buffer[0] == '!' && has(c, second, "count", MQTYPE_STRING, 2, "42"));
    CHECK(!has(c, second, "other", MQTYPE_STRING, 1, "x"));
    MQCHARV untidy = {"count", 12345, -12345, 5, MQCCSI_APPL}; /* as Node.js passes names */
    OK(MQDLTMP, c, second, NEW(MQDMPO), &untidy);
    CHECK(!has(c, second, "count", MQTYPE_STRING, 2, "42"));
    WARNS(MQRC_PROPERTY_NOT_AVAILABLE, MQDLTMP, c, second, NEW(MQDMPO), &untidy);
    MQMHBO mhbo = {MQMHBO_DEFAULT};
    bmho.Options = mhbo.Options = 64;
    FAILS(MQRC_OPTIONS_ERROR, MQBUFMH, c, second, &bmho, &md, 1, buffer, &length);
    FAILS(MQRC_OPTIONS_ERROR, MQMHBUF, c, first, &mhbo, &STRING("c%"), &md, sizeof buffer, buffer, &length);
    mhbo.Options = MQMHBO_PROPERTIES_IN_MQRFH2 | MQMHBO_DELETE_PROPERTIES;
    OK(MQMHBUF, c, first, &mhbo, &STRING("c%"), &md, sizeof buffer, buffer, &length);
    CHECK(!has(c, first, "count", MQTYPE_STRING, 2, "42"));

    FAILS(MQRC_HMSG_ERROR, MQDLTMH, connect_with(MQCNO_HANDLE_SHARE_BLOCK), &first, NEW(MQDMHO));
    OK(MQDLTMH, c, &first, NEW(MQDMHO));
    CHECK(first == MQHM_UNUSABLE_HMSG);
    FAILS(MQRC_HMSG_ERROR, MQDLTMH, c, &stale, NEW(MQDMHO));
}

static void keep_one(MQHCONN c, MQMD *md, MQGMO *gmo, char *buffer, MQCBC *context) {
    memcpy(context->CallbackArea, buffer, context->DataLength);
    OK(MQCTL, c, MQOP_STOP, NEW(MQCTLO));
}

SCENARIO(descriptor_in_handle) {
    MQHCONN c = connect_with(0);
    MQHOBJ q = open_queue(c, "Q", IN_OUT);
    MQPMO pmo = {MQPMO_DEFAULT};
    MQGMO gmo = {MQGMO_DEFAULT};
    MQSTS sts = {MQSTS_DEFAULT};
    MQPD pd = {MQPD_DEFAULT};
    MQSMPO smpo = {MQSMPO_DEFAULT};
    MQCHARV name = STRING("Root.MQMD.MsgId");
    MQCMHO cmho = {MQCMHO_DEFAULT};
    MQBYTE24 id = {0};
    MQLONG type = MQTYPE_AS_SET, length = 0;
    char body[8] = "";
    pmo.Version = MQPMO_VERSION_3;
    gmo.Version = MQGMO_VERSION_4;
    put(c, q, MQPMO_ASYNC_RESPONSE, "first");
    OK(MQSTAT, c, MQSTAT_TYPE_ASYNC_ERROR, &sts);
    CHECK(sts.ObjectType == MQOT_Q && sts.ObjectName[0] == '\0');
    OK(MQGET, c, q, NULL, &gmo, sizeof body, body, &length); /* without a handle, any message matches */
    CHECK(STARTS(body, "first"));
    put(c, q, 0, "first");
    OK(MQCRTMH, c, &cmho, &pmo.NewMsgHandle);
    OK(MQCRTMH, c, &cmho, &gmo.MsgHandle);
    OK(MQSETMP, c, pmo.NewMsgHandle, &smpo, &name, &pd, MQTYPE_BYTE_STRING, sizeof id, id); /* MQMI_NONE */
    OK(MQPUT, c, q, NULL, &pmo, 6, "second");
    OK(MQINQMP, c, pmo.NewMsgHandle, NEW(MQIMPO), &name, &pd, &type, sizeof id, id, &length);
    OK(MQSETMP, c, gmo.MsgHandle, &smpo, &name, &pd, type, sizeof id, id);
    OK(MQGET, c, q, NULL, &gmo, sizeof body, body, &length);
    CHECK(STARTS(body, "second"));

    MQMD md = {MQMD_DEFAULT};
    MQCBD cbd = {MQCBD_DEFAULT};
    cbd.CallbackFunction = keep_one;
    cbd.CallbackArea = body;
    OK(MQPUT, c, q, &md, NEW(MQPMO), 5, "third");
    OK(MQSETMP, c, gmo.MsgHandle, &smpo, &name, &pd, type, sizeof id, md.MsgId);
    OK(MQCB, c, MQOP_REGISTER, &cbd, q, NULL, &gmo);
    OK(MQCTL, c, MQOP_START_WAIT, NEW(MQCTLO));
    CHECK(STARTS(body, "third"));
}

#define TRUCK "\xf0\x9f\x9a\x9a"

SCENARIO(emoji) {
    MQHCONN c = connect_with(0);
    MQHOBJ managed = MQHO_NONE, hsub;
    MQSD sd = {MQSD_DEFAULT};
    char text[200] = "";
    sd.Options = MQSO_CREATE | MQSO_MANAGED;
    sd.ObjectString = STRING("fleet/" TRUCK);
    sd.ResObjectString = ROOM(text);
    OK(MQSUB, c, &sd, &managed, &hsub);
    CHECK(sd.ResObjectString.VSLength == 10 && STARTS(text, "fleet/" TRUCK));
    publish(c, "fleet/" TRUCK, 0, "first");
    publish(c, "fleet/" TRUCK, 0, "second");

    MQGMO gmo = {MQGMO_DEFAULT};
    MQLONG length = 0, type = MQTYPE_STRING;
    gmo.Version = MQGMO_VERSION_4;
    gmo.Options = MQGMO_PROPERTIES_IN_HANDLE;
    gmo.MsgHandle = create(c);
    OK(MQGET, c, managed, NEW(MQMD), &gmo, sizeof text, text, &length);
    OK(MQINQMP, c, gmo.MsgHandle, NEW(MQIMPO), &STRING("MQTopicString"), NEW(MQPD), &type, sizeof text, text, &length);
    CHECK(length == 10 && STARTS(text, "fleet/" TRUCK));

    gmo.Options = MQGMO_PROPERTIES_FORCE_MQRFH2;
    gmo.MsgHandle = MQHM_NONE;
    OK(MQGET, c, managed, NEW(MQMD), &gmo, sizeof text, text, &length);
    CHECK(STARTS(text + MQRFH_STRUC_LENGTH_FIXED_2 + 4, "<mqps><Top>fleet/&#x1f69a;</Top>"));
}

SCENARIO(uninitialised_outputs) {
    MQHCONN c = connect_with(0);
    MQHOBJ q = open_queue(c, "Q", IN_OUT), managed = MQHO_NONE, hsub;
    MQHMSG hmsg;
    MQPD pd;
    MQLONG type, lengths[4];
    char buffer[200];
    static MQSD sd = {MQSD_DEFAULT};
    sd.Options = MQSO_CREATE | MQSO_MANAGED;
    sd.ObjectString = STRING("news");
    OK(MQSUB, c, &sd, &managed, &hsub);
    put(c, q, 0, "text");
    OK(MQGET, c, q, NEW(MQMD), NEW(MQGMO), sizeof buffer, buffer, &lengths[0]);
    MQCMHO cmho = {MQCMHO_DEFAULT};
    OK(MQCRTMH, c, &cmho, &hmsg);
    OK(MQSETMP, c, hmsg, NEW(MQSMPO), &STRING("a"), NEW(MQPD), MQTYPE_STRING, 1, "b");
    OK(MQINQMP, c, hmsg, NEW(MQIMPO), &STRING("a"), &pd, &type, sizeof buffer, buffer, &lengths[1]);
    MQMD md = {MQMD_DEFAULT};
    OK(MQMHBUF, c, hmsg, NEW(MQMHBO), &STRING("a"), &md, sizeof buffer, buffer, &lengths[2]);
    OK(MQBUFMH, c, hmsg, NEW(MQBMHO), &md, lengths[2], buffer, &lengths[3]);
    OK(MQDISC, &c);
}
