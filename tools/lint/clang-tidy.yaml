# For new C files (fresh.py): mistakes that a compiler lets pass, no matters of taste. Left out are checks that find our habits
# (a pointer's own size in realloc, strcmp as a truth, lists of X(...)) and those that need the static analyzer, 5 s a file.
Checks: >
  -*,bugprone-*,misc-redundant-expression,misc-misplaced-const,misc-definitions-in-headers,misc-misleading-*,
  readability-misleading-indentation,clang-diagnostic-reserved-*,cert-err34-c,cert-flp30-c,
  cert-fio38-c,cert-pos44-c,-bugprone-easily-swappable-parameters,-bugprone-reserved-identifier,
  -bugprone-narrowing-conversions,-bugprone-implicit-widening-of-multiplication-result,-bugprone-sizeof-expression,
  -bugprone-suspicious-string-compare,-bugprone-macro-parentheses
# The compiler finds reserved names at no cost; the check for them takes a third of the time of all.
ExtraArgs: [-Wreserved-identifier]
