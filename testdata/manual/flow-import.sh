start QM1
cat >order.esql <<'END'
CREATE FILTER MODULE Large
  CREATE FUNCTION Main() RETURNS BOOLEAN
  BEGIN
    IF Body.total > 99 THAN RETURN TRUE; END IF;
  END;
END MODULE;
END
#> flow draw
grep -q '^<svg ' fanout.svg
