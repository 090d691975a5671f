"""Finds calls that compile with this system's C libraries, but not with newer ones."""

import re

# Since glibc 2.43 these are macros, so that their result is const if their argument is (C23).
MACROS = "bsearch|memchr|strchr|strpbrk|strrchr|strstr|wcschr|wcspbrk|wcsrchr|wcsstr|wmemchr"
CALL = re.compile(rf"\b({MACROS})\s*\(")
NOT_CODE = re.compile(r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S)


def splits_an_argument(arguments):
    """Of the text behind a call's opening parenthesis. To the preprocessor only parentheses hide a comma."""
    parentheses = brackets = 0
    for char in arguments:
        parentheses += (char == "(") - (char == ")")
        brackets += (char in "{[") - (char in "}]")
        if parentheses < 0:
            break
        if char == "," and brackets and not parentheses:
            return True
    return False


def check(tree, selection):
    """No argument of these macros has a comma outside parentheses, as a compound literal may. No test has a function `stop`."""
    paths = tree.select(".c", ".h")
    found = selection(paths)
    for path in paths:
        code = NOT_CODE.sub(lambda match: " " + "\n" * match[0].count("\n"), tree.text(path) or "")
        for call in CALL.finditer(code):
            if splits_an_argument(code[call.end():]):
                line = code.count("\n", 0, call.start()) + 1
                found.append((path, line, f"{call[1]} is a macro in glibc 2.43: put the argument with a comma into a variable"))
        if path.startswith(("tests/unit/", "tests/rig/", "tests/fuzz/")) and (stop := re.search(r"\bstop\(", code)):
            found.append((path, code.count("\n", 0, stop.start()) + 1, "stop is a macro in cmocka 2: choose another name"))
    return found
