// Makes objects that stand in for parts of Kafka's broker.
//
// A stand-in must never supply what a test asserts. So each result is read from the node: from its responses, metrics, files or process.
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

    interface Calls {
        Object result(Method method, Object[] args) throws Exception;
    }

    static Object of(Node node, Class<?> type, Calls calls) {
        Proxy made = (Proxy) ObjenesisHelper.newInstance(SUBCLASSES.computeIfAbsent(type, StandIn::subclass));
        made.setHandler((self, method, original, args) -> method.getName().equals("toString") ? type.getSimpleName()
            : returned(node, type, method.getName(), method.getReturnType(), calls.result(method, args)));
        return made;
    }

    /** One that knows a single method. */
    static Object of(Node node, Class<?> type, String known, Callable<?> result) {
        return of(node, type, (method, args) -> method.getName().equals(known) ? result.call() : UNKNOWN);
    }

    private static Class<?> subclass(Class<?> type) {
        ProxyFactory factory = new ProxyFactory();
        if (type.isInterface()) factory.setInterfaces(new Class<?>[] {type});
        else factory.setSuperclass(type);
        factory.setFilter(method -> !INHERITED.matcher(method.getName()).matches());
        return factory.createClass();
    }

    /** For a result that is the adapter's own. `callers` matches the methods that are known to use it only to prepare or to wait. */
    static Object onlyFor(String callers, Callable<?> result) throws Exception {
        var isKnown = Pattern.compile(callers).asPredicate();
        boolean known = StackWalker.getInstance().walk(frames -> frames.map(frame -> frame.getMethodName()).anyMatch(isKnown));
        return known ? result.call() : UNKNOWN;
    }

    /** Converts a result to `type`, because releases differ in which kind of option or collection they return. */
    static Object returned(Node node, Class<?> owner, String method, Class<?> type, Object result) {
        if (result == UNKNOWN) throw node.lane.lacks("the JVM broker's " + owner.getSimpleName() + "." + method);
        if (type.isInstance(result)) return result;
        if (result instanceof List<?> list) return CollectionConverters.asScala(list).toList();
        if (result instanceof Set<?> set) return CollectionConverters.asScala(set).toSet();
        if (type == scala.Option.class) return scala.Option.apply(result);
        return type == Optional.class ? Optional.ofNullable(result) : result;
    }
}
