// Main CLASS...: runs Kafka's tests in several lanes, because they mostly wait, and ends those that take too long.
// It prints a line for each method that it plans to run, and for each result: OUTCOME, name, seconds and reason, separated by tabs.
// ../launch.py sets the options.
package adapter;

import java.io.PrintStream;
import java.util.*;
import java.util.regex.Pattern;

public class Main {
    private static final PrintStream RESULTS = System.out;

    static String option(String name) {
        return Objects.requireNonNull(System.getProperty("adapter." + name), name);
    }

    /** The lines KEY=VALUE of an option, with those that expected.txt has for the current test, which is then counted apart. */
    static Map<String, String> pairs(String name) {
        Attempt test = Lane.CURRENT.get().attempt;
        List<String> lines = new ArrayList<>();
        for (String[] change : option(name + ".of.tests").lines().map(line -> line.split(" ", 2)).toList())
            if (Pattern.compile(change[1]).matcher(test.name).find()) lines.add(change[0]);
        if (!lines.isEmpty()) test.hadOtherSetup = true;
        lines.addAll(option(name).lines().toList());
        Map<String, String> pairs = new HashMap<>();
        lines.stream().map(line -> line.split("=", 2)).forEach(pair -> pairs.put(pair[0], pair[1]));
        return pairs;
    }

    static void print(String outcome, String name, double seconds, String reason) {
        RESULTS.println(String.format(Locale.ROOT, "%s\t%s\t%.1f\t%.400s", outcome, name, seconds, reason.replaceAll("\\s+", " ")));
    }

    public static void main(String[] classes) throws Exception {
        System.setOut(Hooks.streamOfLane("setOut", System.err));
        System.setErr(Hooks.streamOfLane("setErr", System.err));
        Plan plan = new Plan();
        for (String name : classes) plan.add(name);
        List<Lane> lanes = new ArrayList<>();
        for (int i = Integer.parseInt(option("lanes")); i > 0; i--) lanes.add(Lane.started(plan));
        while (!lanes.isEmpty()) {
            lanes.get(0).join(1000);
            lanes.removeIf(lane -> !lane.isAlive());
            lanes.replaceAll(lane -> lane.enforceTimeLimit() ? lane : Lane.started(plan));
        }
        Runtime.getRuntime().halt(0); // tests leave threads behind
    }
}
