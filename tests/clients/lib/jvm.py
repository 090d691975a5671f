"""Command lines for programs in upstream's jars and in tests/clients/java."""

SHORT_LIVED = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# Errors to standard error, without starting Log4j's core, which is two fifths of what a tool's start costs.
ERRORS_ONLY = "-Dlog4j2.provider=org.apache.logging.log4j.simple.internal.SimpleProvider"
ARCHIVE = "jars/classes.jsa"  # below the clients' installation; tests/clients/jvmarchive makes it


def java_command(deps, flags, *args, classes=()):
    """`args`: the class and its arguments. A JVM that cannot use the archive reads the jars, without a word."""
    classpath = [f"{deps}/jars/*", f"{deps}/java-classes", *map(str, classes)]  # what the archive was made of must come first
    return ["java", *flags, f"-XX:SharedArchiveFile={deps}/{ARCHIVE}", "-Xlog:disable", "-cp", ":".join(classpath), *args]
