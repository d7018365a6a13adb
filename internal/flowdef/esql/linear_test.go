package esql

import (
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
)

func TestArrayLoopsAreLinear(t *testing.T) {
	m := compileOne(t, mainOf(`DECLARE k INTEGER 1;
		WHILE k <= 20000 DO SET Environment.l[k].id = k; SET Environment.l[k].v = Environment.missing; SET k = k + 1; END WHILE;
		SET k = 1;
		WHILE k <= CARDINALITY(Environment.l[]) DO SET Environment.n = Environment.l[k].id + Environment.l[<k].id; SET k = k + 1; END WHILE;
		WHILE EXISTS(Environment.l[]) DO DELETE FIELD Environment.l[1]; DELETE FIELD Environment.l[<]; END WHILE;
		RETURN Environment.n = 20001;`))
	if out, err := m.Run(&Invocation{Limits: Limits{Steps: 200_000}}); out != True || err != nil {
		t.Fatal(out, err)
	}
}

func TestArrayLoopsThatChangeTheArrayAreLinear(t *testing.T) {
	for _, statement := range []string{
		"SET Environment.*[k] NAME = 'other';",
		"SET Environment.(XMLNSC.Element)l[k] = k;",
		"CREATE LASTCHILD OF Environment TYPE XMLNSC.Field NAME 'm'; SET Environment.(XMLNSC.Field)m[k] = k;",
		"CREATE NEXTSIBLING OF Environment.l[k] NAME 'note';",
		"CREATE NEXTSIBLING OF Environment.l[2 * k - 1] REPEAT;",
		"CREATE PREVIOUSSIBLING OF Environment.l[2 * k - 1] REPEAT;",
	} {
		m := compileOne(t, mainOf(`DECLARE k INTEGER 1;
			WHILE k <= 10000 DO CREATE LASTCHILD OF Environment NAME 'l'; SET k = k + 1; END WHILE;
			SET k = 1; WHILE k <= 10000 DO `+statement+" SET k = k + 1; END WHILE;"))
		if _, err := m.Run(&Invocation{Limits: Limits{Steps: 100_000}}); err != nil {
			t.Error(statement, err)
		}
	}
}

func TestStringLoopsCopyLittle(t *testing.T) {
	m := compileOne(t, mainOf(`DECLARE s, t CHARACTER '';
		WHILE LENGTH(s) < 800000 DO SET s = s || REPLICATE('é', 79) || ';'; END WHILE;
		DECLARE rest CHARACTER s;
		WHILE LENGTH(rest) > 0 DO SET t = t || LEFT(rest, 80); SET rest = SUBSTRING(rest FROM 81); END WHILE;
		DECLARE front, padded CHARACTER '';
		WHILE LENGTH(front) < 200000 DO SET front = REPLICATE('é', 79) || ';' || front; SET padded = SPACE(40) || padded || SPACE(40); END WHILE;
		RETURN s = t AND front = LEFT(s, 200000) AND LENGTH(padded) = 200000;`))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	out, err := m.Run(&Invocation{})
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; out != True || err != nil || allocated > 60<<20 {
		t.Fatal(out, err, allocated)
	}
}

// Cutting records by position must go on from the previous record, and not count characters from an end of the string.
func TestCuttingRecordsResumesAtTheLastPosition(t *testing.T) {
	m, text := compileOne(t, mainOf("")).newMachine(&Invocation{}), char(strings.Repeat("é", 320_000))
	m.memory.total = text.size()
	for at := int64(0); at < length(text); at += 80 {
		edge := textPlace{s: text.s}
		if at > 1000 && at < length(text)-1000 && abs64(m.nearestPlace(edge, at).index-at) > 80 {
			t.Fatalf("no position near %d is remembered", at)
		}
		if record := m.cut(text, at, at+80); record.s != text.s[:160] {
			t.Fatalf("the record at %d is %v", at, record)
		}
	}
}

func TestCachedStringsAgreeWithPlainOnes(t *testing.T) {
	random, m := rand.New(rand.NewPCG(1, 2)), compileOne(t, mainOf("")).newMachine(&Invocation{})
	values := []Value{char(strings.Repeat("aé€😀", 400)), char("x")}
	texts := []string{values[0].s, "x"}
	for range 2000 {
		i, j := max(0, len(values)-1-random.IntN(4)), random.IntN(len(values))
		if random.IntN(2) == 0 {
			i, j = j, i
		}
		v, _ := m.join(values[i], values[j])
		want := texts[i] + texts[j]
		if runes := []rune(texts[i]); random.IntN(2) == 0 || len(want) > 20000 {
			from := random.IntN(len(runes)/2 + 1)
			to := len(runes) - random.IntN(len(runes)/2+1)
			v, want = m.cut(values[i], int64(from), int64(to)), string(runes[from:to])
		}
		values, texts = append(values, v), append(texts, want)
	}
	for i, v := range values {
		if v != char(texts[i]) {
			t.Fatalf("value %d is %v, want %.50s", i, v, texts[i])
		}
	}
}

func TestCursorsAgreeWithAScan(t *testing.T) {
	random, parent := rand.New(rand.NewPCG(3, 4)), NewRoot()
	for round := range 20000 {
		test := nameTest{name: "abc"[random.IntN(3):][:1]}
		var matches []*Node
		for c := parent.first; c != nil; c = c.next {
			if test.matches(c) {
				matches = append(matches, c)
			}
		}
		want := []int{1, max(1, len(matches)), len(matches) + 1, 1 + random.IntN(len(matches)+1)}[random.IntN(4)]
		n, count, _ := parent.nth(&test, int64(want))
		if n != append(matches, nil)[want-1] || int(count) != min(want, len(matches)) {
			t.Fatalf("round %d: %s[%d] of %d is wrong", round, test.name, want, len(matches))
		}
		switch choice := random.IntN(50); {
		case n == nil || len(matches) < 40:
			parent.Append(&Node{Name: test.name})
		case choice < 25:
			matches[[]int{want - 1, random.IntN(len(matches))}[choice%2]].Detach()
		case choice == 25:
			place(&Node{Name: test.name}, posPrevious, n)
		case choice < 36:
			pos := []position{posPrevious, posNext, posFirst}[random.IntN(3)]
			at := []*Node{n, matches[random.IntN(len(matches))]}[choice%2]
			if pos == posFirst {
				at = parent
			}
			place(&Node{Name: "abc"[random.IntN(3):][:1]}, pos, at)
		case choice < 40:
			n.setIdentity(n.Type, "", "abc"[random.IntN(3):][:1])
		}
	}
}

func TestSharedMemoryIsExact(t *testing.T) {
	m := compileOne(t, "DECLARE c SHARED ROW; DECLARE s SHARED CHARACTER;"+mainOf(`DECLARE r REFERENCE TO c;
		SET s = SPACE(100); SET c.a.b = s; SET c.l[] = LIST{1.5, ROW(2 AS x)}; SET c.a NAME = 'longer'; SET c.in = InputRoot;
		SET c.in.XMLNSC.a = 'changed'; CREATE LASTCHILD OF c AS r NAME 'n' VALUE s; DETACH r; ATTACH r TO c.longer AS LASTCHILD;
		CREATE LASTCHILD OF c FROM c.longer; SET s = NULL;`))
	shared, memory := &Shared{}, &Memory{}
	for range 3 {
		if _, err := m.Run(&Invocation{Shared: shared, Memory: memory, InputRoot: readTree(t, "XMLNSC <<<a>1</>")}); err != nil {
			t.Fatal(err)
		}
	}
	var measured int64
	for row := range shared.Memory.trees {
		measured += row.Size() + row.treeSize()
	}
	if measured == 0 || shared.Memory.total != measured || memory.total != 0 {
		t.Fatalf("charged %d for %d bytes; the messages still hold %d", shared.Memory.total, measured, memory.total)
	}
}
