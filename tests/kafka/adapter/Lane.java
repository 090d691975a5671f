// A thread that runs one job after the other through JUnit, and reports each test. The threads that a test starts inherit its lane.
package adapter;

import java.io.*;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import org.junit.platform.engine.*;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.*;

class Lane extends Thread implements TestExecutionListener {
    static final InheritableThreadLocal<Lane> CURRENT = new InheritableThreadLocal<>();
    private static final long LIMIT_SECONDS = Hooks.stretched(300);
    private static final Map<String, String> JUNIT = Map.of(
        "junit.jupiter.extensions.autodetection.enabled", "true",
        "junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}", // the Scala tests parse it
        "junit.jupiter.execution.timeout.mode", "disabled"); // the tests' own limits assume an idle machine

    final Set<Node> nodes = ConcurrentHashMap.newKeySet();
    /** The nodes' settings and logs. */
    final Queue<Path> files = new ConcurrentLinkedQueue<>();
    /** Its own standard streams and exit procedures. */
    final Map<String, Object> globals = new ConcurrentHashMap<>();
    volatile Attempt attempt;
    /** How a node has crashed or hung, until that is reported. */
    volatile String crash;
    private final Plan plan;
    private volatile Plan.Job job;
    private volatile boolean abandoned;

    private Lane(Plan plan) {
        this.plan = plan;
    }

    static Lane started(Plan plan) {
        Lane lane = new Lane(plan);
        lane.start();
        return lane;
    }

    boolean ownsJaas() {
        Plan.Job running = job;
        return running != null && running.uses().contains(Plan.JAAS);
    }

    /** Marks the test as skipped, and returns the error that ends it. */
    Error lacks(String what) {
        if (attempt.lacking == null) attempt.lacking = what;
        return new Error("needs " + what);
    }

    @Override
    public void run() {
        CURRENT.set(this);
        Launcher launcher = LauncherFactory.create();
        for (Plan.Job next; (next = plan.take()) != null; plan.finished(next)) {
            String name = Plan.testName(next.type().getName(), Plan.WHOLE_CLASS);
            attempt = new Attempt(name, false);
            job = next;
            try {
                var methods = job.methods().stream().map(method -> DiscoverySelectors.selectMethod(job.type(), method)).toList();
                launcher.execute(LauncherDiscoveryRequestBuilder.request().selectors(methods).configurationParameters(JUNIT).build(), this);
            } catch (RuntimeException | Error e) {
                report(name, "", TestExecutionResult.failed(e));
            }
            if (abandoned) return;
            nodes.forEach(Node::kill);
            if (crash != null) report(name, "", TestExecutionResult.successful());
            removeFiles();
            globals.clear();
            job = null;
        }
    }

    /** Called every second from another thread. False if the test cannot be ended, and the lane is given up. */
    boolean enforceTimeLimit() {
        Plan.Job running = job;
        Attempt test = attempt;
        double over = running == null ? 0 : test.seconds() - LIMIT_SECONDS;
        if (over <= 0) return true;
        boolean tearsDown = test.outOfTime && over < 20;
        test.outOfTime = true;
        if (!tearsDown) interrupt();
        if (over > 30) nodes.forEach(Node::kill);
        if (over < 60) return true;
        report(test.name, "", TestExecutionResult.failed(new TimeoutException(Arrays.toString(getStackTrace()))));
        abandoned = true;
        plan.finished(running);
        return false;
    }

    private String nameOf(TestIdentifier test) {
        String last = test.getUniqueIdObject().getLastSegment().getValue();
        String method = test.getSource().orElse(null) instanceof MethodSource source ? source.getMethodName() : Plan.WHOLE_CLASS;
        return Plan.testName(job.type().getName(), method) + (last.startsWith("#") ? "[" + last.substring(1) + "]" : "");
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        attempt = new Attempt(nameOf(test), !nodes.isEmpty());
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        Main.print("skip", nameOf(test), 0, "disabled in Kafka");
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        if (test.isTest() || result.getThrowable().isPresent()) report(nameOf(test), test.getDisplayName(), result);
    }

    private void report(String name, String title, TestExecutionResult result) {
        if (abandoned) return;
        Thread.interrupted(); // the next test must not see it
        Attempt.Outcome outcome = crash != null ? new Attempt.Outcome("crash", crash) : attempt.outcome(result);
        crash = null;
        if (!outcome.kind().matches("pass|setup")) keepEvidence(name, title, result);
        Main.print(outcome.kind(), name, attempt.seconds(), outcome.reason());
        if (nodes.isEmpty()) removeFiles();
    }

    private void keepEvidence(String name, String title, TestExecutionResult result) {
        try (PrintStream out = new PrintStream(new File(Main.option("logs"), name))) {
            out.println(title);
            result.getThrowable().ifPresent(thrown -> thrown.printStackTrace(out));
            for (Path file : files) {
                out.println("==== " + file.getFileName());
                Files.copy(file, out);
            }
        } catch (IOException e) {
            e.printStackTrace(); // the result must still be printed
        }
    }

    private void removeFiles() {
        for (Path file; (file = files.poll()) != null;) file.toFile().delete();
    }
}
