#include "tools/schema/protobuf/line_ends.h"

std::string line_ends_to_lf(std::string text)
{
    char closer = 0; // of the literal or comment that is open: a quote, an LF, or the star before a slash
    for (size_t i = 0; i < text.size(); i++) {
        const bool literal = closer == '"' || closer == '\'';
        const char next = text[i + 1];
        char &c = text[i];
        if (c == '\r' && next != '\n' && !literal)
            c = '\n';
        if (literal && c == '\\') {
            i++;
        } else if (c == closer && (c != '*' || next == '/')) {
            i += c == '*';
            closer = 0;
        } else if (!closer && (c == '"' || c == '\'')) {
            closer = c;
        } else if (!closer && c == '/' && (next == '/' || next == '*')) {
            closer = text[++i] == '/' ? '\n' : '*';
        }
    }
    return text;
}
