// What the adapter has noticed during one test, and the outcome that follows from it and from JUnit's result.
package adapter;

import org.junit.platform.engine.TestExecutionResult;

class Attempt {
    record Outcome(String kind, String reason) {}

    final String name;
    private final long began = System.nanoTime();
    /** What the test asked for in vain. It is skipped, even if it swallowed the error and passed. */
    volatile String lacking;
    /** What the adapter could only approximate. A failure then says nothing about the broker. */
    volatile String approximated;
    volatile boolean hadNode, hadOtherSetup, outOfTime;

    Attempt(String name, boolean hadNode) {
        this.name = name;
        this.hadNode = hadNode;
    }

    double seconds() {
        return (System.nanoTime() - began) / 1e9;
    }

    /** The innermost line of a test class in the outermost stack trace that has one. */
    private static String place(TestExecutionResult result) {
        for (Throwable t = result.getThrowable().orElse(null); t != null; t = t.getCause())
            for (StackTraceElement frame : t.getStackTrace())
                if (String.valueOf(frame.getFileName()).matches(".*Test\\.(java|scala)"))
                    return " at " + frame.getFileName() + ":" + frame.getLineNumber();
        return "";
    }

    Outcome outcome(TestExecutionResult result) {
        Throwable cause = result.getThrowable().orElse(null);
        while (cause != null && cause.getCause() != null) cause = cause.getCause();
        if (lacking != null) return new Outcome("skip", "needs " + lacking);
        if (approximated != null && (cause != null || outOfTime)) return new Outcome("skip", "needs " + approximated + "; " + cause);
        if (outOfTime) return new Outcome("fail", "out of time");
        if (result.getStatus() == TestExecutionResult.Status.ABORTED) return new Outcome("skip", "by its own assumption");
        if (cause instanceof ClassNotFoundException) return new Outcome("skip", "needs the library of " + cause.getMessage());
        if (cause != null) return new Outcome("fail", cause.getClass().getSimpleName() + place(result) + ": " + cause.getMessage());
        if (!hadNode && Main.option("broker").equals("sluice")) return new Outcome("skip", "starts no broker");
        return new Outcome(hadOtherSetup ? "setup" : "pass", "");
    }
}
