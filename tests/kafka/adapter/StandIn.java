// Makes objects that stand in for parts of Kafka's broker.
//
// A stand-in must never supply what a test asserts. So each answer is read from the node: from its responses, metrics, files or process.
// The exceptions are the id and the ports that the test gave it, and those in `onlyFor`. Any other call makes the test skipped.
package adapter;

import java.lang.reflect.Method;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import javassist.util.proxy.*;
import org.objenesis.ObjenesisHelper;
import scala.jdk.javaapi.CollectionConverters;

class StandIn {
    static final Object UNKNOWN = new Object();
    private static final Map<Class<?>, Class<?>> SUBCLASSES = new ConcurrentHashMap<>();
    private static final Pattern INHERITED = Pattern.compile("finalize|hashCode|equals|.*\\$default\\$.*");

    interface Answers {
        Object to(Method method, Object[] args) throws Exception;
    }

    static Object of(Node node, Class<?> type, Answers answers) {
        Proxy made = (Proxy) ObjenesisHelper.newInstance(SUBCLASSES.computeIfAbsent(type, StandIn::subclass));
        made.setHandler((self, method, original, args) -> method.getName().equals("toString") ? type.getSimpleName()
            : returned(node, type, method.getName(), method.getReturnType(), answers.to(method, args)));
        return made;
    }

    /** One that knows a single method. */
    static Object of(Node node, Class<?> type, String known, Callable<?> answer) {
        return of(node, type, (method, args) -> method.getName().equals(known) ? answer.call() : UNKNOWN);
    }

    private static Class<?> subclass(Class<?> type) {
        ProxyFactory factory = new ProxyFactory();
        if (type.isInterface()) factory.setInterfaces(new Class<?>[] {type});
        else factory.setSuperclass(type);
        factory.setFilter(method -> !INHERITED.matcher(method.getName()).matches());
        return factory.createClass();
    }

    /** For an answer that is the adapter's own. `callers` matches the methods that are known to use it only to prepare or to wait. */
    static Object onlyFor(String callers, Callable<?> answer) throws Exception {
        var isKnown = Pattern.compile(callers).asPredicate();
        boolean known = StackWalker.getInstance().walk(frames -> frames.map(frame -> frame.getMethodName()).anyMatch(isKnown));
        return known ? answer.call() : UNKNOWN;
    }

    /** Converts an answer to `type`, because releases differ in which kind of option or collection they return. */
    static Object returned(Node node, Class<?> owner, String method, Class<?> type, Object answer) {
        if (answer == UNKNOWN) throw node.lane.lacks("the JVM broker's " + owner.getSimpleName() + "." + method);
        if (type.isInstance(answer)) return answer;
        if (answer instanceof List<?> list) return CollectionConverters.asScala(list).toList();
        if (answer instanceof Set<?> set) return CollectionConverters.asScala(set).toSet();
        if (type == scala.Option.class) return scala.Option.apply(answer);
        return type == Optional.class ? Optional.ofNullable(answer) : answer;
    }
}
