/* Checks the program's pointers, identifiers and versions, and lists the memory that a call may read and write. */
#include "library.h"

#include <string.h>

void refuse(struct call *call, MQLONG reason) {
    if (call->refusal == MQRC_NONE)
        call->refusal = reason;
}

static void append(struct call *call, void *area, int32_t sent, int32_t room) {
    uint32_t i = call->request.count++;
    call->areas[i] = area;
    call->request.sizes[i].sent = sent;
    call->request.sizes[i].room = room;
}

void add_absent(struct call *call, int count) {
    while (count-- > 0)
        append(call, NULL, 0, -1);
}

void add_number(struct call *call, int64_t number) {
    int64_t *area = &call->numbers[call->request.count];
    *area = number;
    append(call, area, sizeof *area, 0);
}

/* An area may be null only if it is empty. */
void add_area(struct call *call, void *area, int64_t sent, int64_t room, MQLONG reason) {
    if (sent < 0 || sent > MAX_ARGUMENT_LENGTH || room < 0 || room > INT32_MAX || (!area && (sent || room))) {
        refuse(call, reason);
        area = NULL;
    }
    if (area)
        append(call, area, (int32_t)sent, (int32_t)room);
    else
        add_absent(call, 1);
}

void add_buffer(struct call *call, void *buffer, MQLONG sent, MQLONG room) {
    if (sent < 0 || room < 0)
        refuse(call, MQRC_BUFFER_LENGTH_ERROR);
    if (sent > MAX_ARGUMENT_LENGTH)
        refuse(call, MQRC_DATA_LENGTH_ERROR);
    add_area(call, buffer, sent, room, MQRC_BUFFER_ERROR);
}

/* Returns the structure's version, or 0 if none of its fields may be used. */
MQLONG add_struct(struct call *call, void *structure, const struct layout *layout) {
    const MQLONG versions = sizeof layout->lengths / sizeof layout->lengths[0];
    MQLONG version = 0;
    if (structure && !layout->id) /* only MQCD has no identifier */
        memcpy(&version, (char *)structure + offsetof(MQCD, Version), sizeof version);
    else if (structure && memcmp(structure, layout->id, sizeof(MQCHAR4)) == 0)
        memcpy(&version, (char *)structure + sizeof(MQCHAR4), sizeof version);
    if (version < 1 || version > versions || layout->lengths[version - 1] == 0) {
        refuse(call, layout->reason);
        add_absent(call, 1);
        return 0;
    }
    append(call, structure, layout->lengths[version - 1], layout->lengths[version - 1]);
    return version;
}

MQLONG add_optional(struct call *call, void *structure, const struct layout *layout) {
    if (structure)
        return add_struct(call, structure, layout);
    add_absent(call, 1);
    return 0;
}

/* The agent decides whether a call can do without a descriptor. */
void add_md(struct call *call, void *md) {
    add_optional(call, md, &md_layout);
}

/* A structure refers to other memory by a pointer or by an offset from its own start, never by both. */
void *locate(struct call *call, void *base, void *pointer, MQLONG offset, MQLONG reason) {
    if (pointer && offset) {
        refuse(call, reason);
        return NULL;
    }
    return offset ? (char *)base + offset : pointer;
}

/* Adds the characters of an MQCHARV that is part of the structure at base. */
void add_string(struct call *call, void *base, const MQCHARV *string, int direction, MQLONG reason) {
    /* The binding for Node.js sets VSPtr and leaves VSOffset uninitialised. */
    char *text = string->VSPtr ? string->VSPtr : locate(call, base, NULL, string->VSOffset, reason);
    int64_t sent = direction & INPUT ? string->VSLength : 0;
    int64_t room = (direction & OUTPUT) && text ? string->VSBufSize : 0;
    if (sent == MQVS_NULL_TERMINATED)
        sent = text ? (int64_t)strlen(text) : 0;
    if (room == -1) /* the buffer is as long as the string */
        room = direction & INPUT ? sent : string->VSLength;
    add_area(call, text, sent, room, reason);
}
