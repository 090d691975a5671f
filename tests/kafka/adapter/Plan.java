// Divides the chosen tests into jobs, and hands them to the lanes. Jobs that use the same global state of the JVM take turns.
package adapter;

import static org.junit.platform.commons.support.HierarchyTraversalMode.TOP_DOWN;

import java.lang.reflect.Method;
import java.util.*;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.*;

class Plan {
    record Job(Class<?> type, List<Method> methods, Set<String> uses) {}

    static final String JAAS = "jaas";
    /** In the place of a method's name, for what happens outside of a class's tests. */
    static final String WHOLE_CLASS = "(class)";
    /** Global state, and what in the name or the annotations of a test shows that it uses it. */
    private static final Map<String, Pattern> SHARED = Map.of(
        JAAS, Pattern.compile("Sasl|SASL_|EndToEndAuth|Token|OAuth|Gssapi|Jaas|UserQuota|BrokerReconfig|AuthorizedOperations"
            + "|api\\.(CustomQuota|MetricsTest|SslAdmin)"),
        "counters of mock plugins", Pattern.compile("Intercept|ClusterResource|ClusterId"),
        "handles of connectors", Pattern.compile("\\.connect\\."));

    private final Pattern chosen = Pattern.compile(Main.option("chosen")), omitted = Pattern.compile(Main.option("omitted"));
    private final List<Job> waiting = new LinkedList<>();
    private final Set<String> inUse = new HashSet<>();

    static String testName(String type, String method) {
        return type.replace("org.apache.kafka.", "") + "." + method;
    }

    void add(String name) throws ClassNotFoundException {
        try {
            Class<?> type = Class.forName(name, false, Plan.class.getClassLoader());
            List<Method> methods = announceTests(type);
            for (List<Method> some : sharesCluster(type) ? List.of(methods) : methods.stream().map(List::of).toList())
                if (!some.isEmpty()) waiting.add(new Job(type, some, stateUsed(name, some.get(0))));
        } catch (NoClassDefFoundError e) {
            Main.print("skip", testName(name, WHOLE_CLASS), 0, "needs the library of " + e.getMessage());
        }
    }

    private List<Method> announceTests(Class<?> type) {
        List<Method> methods = new ArrayList<>();
        for (Method method : ReflectionSupport.findMethods(type, m -> AnnotationSupport.isAnnotated(m, Testable.class), TOP_DOWN)) {
            String name = testName(type.getName(), method.getName());
            if (!chosen.matcher(name).find()) continue;
            boolean runs = !omitted.matcher(name).find();
            Main.print(runs ? "plan" : "omit", name, 0, "");
            if (runs) methods.add(method);
        }
        return methods;
    }

    private static boolean sharesCluster(Class<?> type) {
        return type.getName().contains(".connect.") || AnnotationSupport.findAnnotatedMethods(type, BeforeAll.class, TOP_DOWN).stream()
            .anyMatch(method -> !method.getName().equals("setUpClass")); // that one only looks for stray threads
    }

    private static Set<String> stateUsed(String type, Method method) {
        String description = type + "." + method.getName() + Arrays.toString(method.getAnnotations());
        Set<String> uses = new HashSet<>(SHARED.keySet());
        uses.removeIf(state -> !SHARED.get(state).matcher(description).find());
        if (type.contains(".streams.")) uses.add(type); // static fields and state directories
        return uses;
    }

    /** Waits for a job whose state is free. Null when none is left. */
    synchronized Job take() {
        while (!waiting.isEmpty()) {
            // Those that take turns go first, or they would run alone at the end.
            Job job = waiting.stream().filter(j -> Collections.disjoint(j.uses, inUse))
                .max(Comparator.comparingInt(j -> j.uses.size())).orElse(null);
            if (job != null) {
                waiting.remove(job);
                inUse.addAll(job.uses);
                return job;
            }
            try {
                wait();
            } catch (InterruptedException e) {
                // It was meant for the lane's last test.
            }
        }
        return null;
    }

    synchronized void finished(Job job) {
        inUse.removeAll(job.uses);
        notifyAll();
    }
}
