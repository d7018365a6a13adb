"""layout.py INC SOURCE [CRATES] compares what a compiler makes of the headers in INC with another source.

crates  the Rust crates libmqm-sys and libmqm-default, which fetch-crates has put in CRATES
ibmmq   the structure classes and constant names of IBM's Python package
cobol   our copybooks
"""

import ast
import ctypes
import re
import struct
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Iterable

INC = Path(sys.argv[1])
HEADERS = sorted(INC.glob("*.h"))
TEXT = "".join(header.read_text() for header in HEADERS)
MACROS = set(re.findall(r"#define (\w+)", TEXT))
FIELDS: dict[str, list[str]] = {
    name: re.findall(r"(\w+)(?:\[\d+\])?;", body) for name, body in re.findall(r"struct tag(\w+) \{(.*?)\}", TEXT, re.S)
}

# Each fact is a C expression that prints one line, and that line.
Facts = dict[str, str]

PRELUDE = r"""
#include <stdio.h>
static void dump(const void *p, size_t n) {
    for (size_t i = 0; i < n; i++) printf("%02x", ((const unsigned char *)p)[i]);
    puts("");
}
#define NUMBER(n) printf("%ld\n", (long)(n))
#define STRING(s) dump(s, sizeof s - 1)
#define PLACE(T, f) printf("%zu+%zu\n", offsetof(T, f), sizeof ((T *)0)->f)
#define INITIAL(T, name) { static T s = {name}; dump(&s, sizeof s); }
#define INITIAL_FIELD(T, f) { static T s = {T##_DEFAULT}; dump(&s.f, sizeof s.f); }
"""


def compile_and_run(compiler: list[str], name: str, source: str) -> bytes:
    with tempfile.TemporaryDirectory() as tmp:
        Path(tmp, name).write_text(source)
        subprocess.run([*compiler, "-o", f"{tmp}/probe", f"{tmp}/{name}"], check=True)
        return subprocess.check_output(f"{tmp}/probe")


def evaluate(expressions: Iterable[str], *options: str) -> list[str]:
    source = "".join(f"#include <{header.name}>\n" for header in HEADERS) + PRELUDE
    source += "int main(void) {\n" + ";\n".join(expressions) + ";\n}\n"
    return compile_and_run(["cc", f"-I{INC}", *options], "probe.c", source).decode().splitlines()


def compare(facts: Facts, at_least: int, *options: str) -> list[str]:
    assert len(facts) >= at_least, f"only {len(facts)} facts were found in the source"
    results = zip(facts.items(), evaluate(facts, *options), strict=True)
    return [f"{expression} is {got!r}, want {want!r}" for (expression, want), got in results if got != want]


def rust_type(source: str, name: str) -> Any:
    """Return the ctypes equivalent of a Rust type. ctypes lays out a structure as repr(C) does."""
    if name.startswith(("*", "Option<", "::std::option")):
        return ctypes.c_void_p
    if array := re.fullmatch(r"\[(.+); (\d+)usize\]", name):
        return rust_type(source, array[1]) * int(array[2])
    name = name.split("::")[-1]
    if name.startswith("c_"):
        return getattr(ctypes, name.replace("uchar", "ubyte"))
    if alias := re.search(rf"pub type {name} = (.+);", source):
        return rust_type(source, alias[1])
    body = re.search(rf"pub struct {name} \{{(.*?)\n\}}", source, re.S)
    assert body, f"the crate has no type {name}"
    fields = [(field, rust_type(source, kind)) for field, kind in re.findall(r"pub (\w+): (.+),", body[1])]
    return type(name, (ctypes.Structure,), {"_fields_": fields})


# The sources describe MQ 10, and the headers 9.4.5.
NEWER = re.compile(
    r"MQCMDL_(LEVEL_10\d\d|CURRENT_LEVEL)|MQRCCF_(QUANTUM_ATTR_CONFLICT|SSL_QS_ALG_DISABLED)|MQAM_\w+|MQPROTO_MQTTV5\w*"
    r"|MQIACH_(SSL_QSR?|AUTHMODE|LAST_USED)|MQNHASTATUS_SYNC_FAILED"
)


def check_crates() -> list[str]:
    source = re.sub(r"///.*", "", "".join(path.read_text() for path in Path(sys.argv[3]).glob("*.rs")))
    facts: Facts = {}
    for name, ours in FIELDS.items():
        theirs = rust_type(source, name)
        assert [field for field, _ in theirs._fields_] == ours, f"{name} should have the fields {theirs._fields_}"
        facts[f"NUMBER(sizeof({name}))"] = str(ctypes.sizeof(theirs))
        for field in ours:
            place = getattr(theirs, field)
            facts[f"PLACE({name}, {field})"] = f"{place.offset}+{place.size}"

    initials: Facts = {}
    without_initial = set(FIELDS)
    for macro, name, items in re.findall(r"pub const (\w+): [\w:]+::(\w+) = unsafe.*?>\(\s*(\[.*?\]),?\s*\)", source, re.S):
        if name in FIELDS:
            without_initial.discard(name)
            initial = bytes(item if isinstance(item, int) else ord(item) for item in ast.literal_eval(items))
            initials[f"INITIAL({name}, {macro})"] = initial.hex()
    assert without_initial == {"MQCBC"}, without_initial  # ibmmq has that one

    for name, number, kind, text in re.findall(r'pub const (MQ\w+): [^=]+= (?:(-?\d+)(?:u8)?|([bc])(".*"));', source):
        if NEWER.fullmatch(name) or name.endswith("_STRUC_ID") and name not in MACROS:  # the structures of exits
            continue
        if number:
            facts[f"NUMBER({name})"] = number
        else:
            value = ast.literal_eval("b" + text)
            facts[f"STRING({name})"] = (value[:-1] if kind == "b" else value).hex()
    return compare(facts, 5000) + compare(initials, 50, "-DMQCCSI_APPL=1208")  # as the crate defines it


# ibmmq chooses its own initial value for these. The crates confirm ours.
IBMMQ_OWN_VALUES = re.compile(
    r"MQ(CD|CFH|CNO|GMO|MD|OD|PMO|SCO|STS)\.Version|MQ(CIH|IIH|RFH2)\.\w+|MQMDE?\.Format|MQCD\.(Channel|Transport)Type"
    r"|MQCTLO\.Reserved|MQOD\.ResolvedType|MQSD\.PubPriority|MQSRO\.Options"
)

# ibmmq pads MQCD version 12 before it adds these. The crate, like a C compiler, does not.
IBMMQ_OWN_PLACES = {"MQCD.QuantumSafeAlgorithm", "MQCD.QuantumSafeRequired"}


def check_ibmmq() -> list[str]:
    import ibmmq

    facts: Facts = {}
    for name, fields in FIELDS.items():
        if not hasattr(ibmmq, name[2:]):
            continue
        layout = ""
        for member, value, form, count in getattr(ibmmq, name[2:])()._MQOpts__list:
            form *= count
            value = value.encode() if isinstance(value, str) else value
            layout += form
            size = struct.calcsize(form)
            field = next((f for f in fields if member.lstrip("_") in (f, f.removesuffix("Ptr"))), None)
            if not field or not size or f"{name}.{field}" in IBMMQ_OWN_PLACES:  # also padding, and parts of an MQCHARV
                continue
            facts[f"PLACE({name}, {field})"] = f"{struct.calcsize(layout) - size}+{size}"
            if not IBMMQ_OWN_VALUES.fullmatch(f"{name}.{field}"):
                facts[f"INITIAL_FIELD({name}, {field})"] = struct.pack(form, *(value if isinstance(value, list) else [value])).hex()
    assert "INITIAL_FIELD(MQCBC, StrucId)" in facts

    names = {"puts(MQRC_STR(1))": "", "puts(MQIA_STR(MQIA_LAST))": "MQIA_USER_LIST", "puts(MQFB_STR(MQFB_APPL_FIRST))": ""}
    for table, entries in vars(ibmmq.CMQSTRC).items():
        if table.endswith("_DICT") and not table.startswith(("MQI_", "MQZID_")):  # MQZID is for installable services
            for value, name in entries.items():
                if not NEWER.fullmatch(name):
                    names[f"puts({table.removesuffix('DICT')}STR({value}))"] = name
    return compare(facts, 800) + compare(names, 4000)


def check_cobol() -> list[str]:
    """Each copybook must have the bytes of C's initial value, with blanks for empty names and without a variable part."""
    books = {name: "C" + name.replace("MQCHARV", "MQCHRV") for name in FIELDS}
    lines = ["IDENTIFICATION DIVISION.", "PROGRAM-ID. PROBE.", "DATA DIVISION.", "WORKING-STORAGE SECTION."]
    lines += [f"01 ALL-{book}. COPY {book}." for book in ("CMQV", "CMQXV", "CMQCFV")]
    lines += [f"01 V-{name}. COPY {book}V." for name, book in books.items()]
    lines += ["LINKAGE SECTION."] + [f"01 L-{name}. COPY {book}L." for name, book in books.items()]
    lines += ["PROCEDURE DIVISION."] + [f"    DISPLAY LENGTH OF L-{name} ':' V-{name} '<end>'." for name in books]
    cobc = ["cobc", "-x", "-Werror", "-fbinary-byteorder=native", "-fnotrunc", f"-I{INC}/cobcpy64"]
    records = compile_and_run(cobc, "probe.cbl", "".join(f"       {line}\n" for line in lines)).split(b"<end>\n")[:-1]

    initials = evaluate(f"INITIAL({name}, {name}_DEFAULT)" for name in books)
    problems = []
    for name, record, initial in zip(books, records, initials, strict=True):
        length, _, got = record.partition(b":")
        want = bytes.fromhex(initial)
        if fixed := re.search(rf"#define {name}_STRUC_LENGTH_FIXED +(\d+)", TEXT):
            want = want[: int(fixed[1])]
        if not int(length) == len(got) == len(want) or any(g != w and (g, w) != (ord(" "), 0) for g, w in zip(got, want)):
            problems.append(f"{name} has {int(length)} bytes and is {got!r}, want {want!r}")
    return problems


assert len(FIELDS) > 50, f"{INC} has only {len(FIELDS)} structures"
sys.exit("\n".join({"crates": check_crates, "ibmmq": check_ibmmq, "cobol": check_cobol}[sys.argv[2]]()) or 0)
