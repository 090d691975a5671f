import java.io.PrintWriter;
import java.lang.reflect.Field;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.login.Configuration;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.common.security.scram.ScramCredentialCallback;
import org.apache.kafka.common.security.scram.internals.ScramFormatter;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.scram.internals.ScramSaslServer;

/** JAAS texts and SCRAM exchanges, many of them damaged, with what upstream's classes make of them: SaslCases SEED COUNT.
 * tests/clients/saslcheck/check.c reads the lines, and says what they are. */
public class SaslCases {
    static final String[] USERS = {"alice", "b", "a,b", "x=y", "=2C", "two words", "me@example.org"};
    static final PrintWriter OUT = new PrintWriter(System.out);
    static Random random;

    static String pick(String... all) {
        return all[random.nextInt(all.length)];
    }

    static byte[] bytes(String s) {
        return s.getBytes(StandardCharsets.UTF_8);
    }

    static String hex(byte[] b) {
        return " x" + HexFormat.of().formatHex(b);
    }

    static String hex(String s) {
        return hex(bytes(s));
    }

    static String some(String letters, int n) {
        StringBuilder s = new StringBuilder();
        while (s.length() < n) {
            s.append(letters.charAt(random.nextInt(letters.length())));
        }
        return s.toString();
    }

    /** Once in so many times a character is added, dropped or replaced. */
    static String damage(String s, int times, String letters) {
        int at = random.nextInt(s.length());
        return random.nextInt(times) > 0 ? s : s.substring(0, at) + some(letters, random.nextInt(2)) + s.substring(at + random.nextInt(2));
    }

    static final String SIGNS = "abn_$-.0137=;/*\"'\\@#{} \t\n\r\u00e4\u00a0\u0085\u20ac";

    static String blank() {
        return pick(" ", " ", " ", "\t", "\n", "\r\n", " /* c; */ ", " // c\n");
    }

    static String word() {
        String quote = pick("\"", "\"", "'");
        String inside = some("abc1 -;=/*@\u00fc", random.nextInt(6)) + pick("", "", "\\n", "\\\"", "\\\\", "\\101", "\\351", "\\477", "\\q");
        return pick(quote + inside + quote, some("ab_$\u00e4", 1) + some("ab_-.19", random.nextInt(4)));
    }

    /** Upstream keeps an option without a key, and a NUL in a word; nothing can be meant by either, and they count as refused. */
    static void jaas() throws Exception {
        StringBuilder made = new StringBuilder(), answer = new StringBuilder();
        do {
            made.append("a.Module").append(blank()).append(pick("required", "REQUIRED", "Requisite", "'optional'", "sufficient"));
            while (random.nextInt(4) > 0) {
                made.append(blank()).append(word()).append(pick("=", "=", " = ")).append(word());
            }
            made.append(pick(";", " ;", ";\n"));
        } while (random.nextInt(8) == 0);
        String text = damage(damage(made.toString(), 2, SIGNS), 4, SIGNS);
        var parser = Class.forName("org.apache.kafka.common.security.JaasConfig").getConstructor(String.class, String.class);
        parser.setAccessible(true);
        try {
            for (var module : ((Configuration) parser.newInstance("c", text)).getAppConfigurationEntry("c")) {
                answer.append(hex(module.getLoginModuleName())).append(hex(Integer.toString(module.getOptions().size())));
                for (var option : module.getOptions().entrySet()) {
                    if (option.getKey() == null || option.toString().contains("\0")) {
                        throw new IllegalArgumentException();
                    }
                    answer.append(hex(option.getKey())).append(hex((String) option.getValue()));
                }
            }
        } catch (java.lang.reflect.InvocationTargetException | IllegalArgumentException e) {
            answer.setLength(0);
        }
        OUT.println("jaas" + hex(text) + answer);
    }

    static Field field(Class<?> of, String name) throws Exception {
        Field f = of.getDeclaredField(name);
        f.setAccessible(true);
        return f;
    }

    static class Scram {
        final ScramMechanism mechanism;
        final ScramFormatter formatter;
        final Map<String, ScramCredential> credentials = new HashMap<>();
        final Map<String, byte[]> salted = new HashMap<>();

        Scram(ScramMechanism mechanism) throws Exception {
            this.mechanism = mechanism;
            formatter = new ScramFormatter(mechanism);
            SecureRandom seeded = SecureRandom.getInstance("SHA1PRNG");
            seeded.setSeed(random.nextLong());
            field(ScramFormatter.class, "random").set(formatter, seeded);
            for (String user : USERS) {
                String password = some(SIGNS, 1 + random.nextInt(200));
                byte[] salt = formatter.secureRandomBytes();
                int iterations = 4096 + random.nextInt(300);
                salted.put(user, formatter.saltedPassword(password, salt, iterations));
                credentials.put(user, formatter.generateCredential(salt, salted.get(user), iterations));
                OUT.println("user" + hex(mechanism.mechanismName()) + hex(user) + hex(password) + hex(salt) + hex("" + iterations));
            }
        }

        String answer(ScramSaslServer server, String message) {
            try {
                return new String(server.evaluateResponse(bytes(message)), StandardCharsets.UTF_8);
            } catch (Exception e) {
                return "";
            }
        }

        /** Where upstream gives no challenge the client goes on with the one that it would have been, so that ours could let it in. */
        void exchange() throws Exception {
            ScramSaslServer server = new ScramSaslServer(mechanism, Map.of(), asked -> ((ScramCredentialCallback) asked[1])
                .scramCredential(credentials.get(((NameCallback) asked[0]).getDefaultName())));
            field(ScramSaslServer.class, "formatter").set(server, formatter);
            String user = pick(USERS), name = ScramFormatter.saslName(user), signs = "nrpa=,2C3D \0\u00e4";
            String header = "n," + pick("", "", "", "a=alice") + ",", own = some("ABCDEF+/!~", 1 + random.nextInt(30));
            String first = damage(header + "n=" + name + ",r=" + own + pick("", "", ",tokenauth=false", ",k=v"), 3, signs);
            String[] parts = first.split(",", 3);
            own = first.replaceFirst("(?s).*?,r=([^,]*).*", "$1");
            String challenge = answer(server, first);
            ScramCredential c = credentials.get(user);
            String taken = challenge.isEmpty() ? "r=" + own + "1,s=" + Base64.getEncoder().encodeToString(c.salt()) + ",i=" + c.iterations() : challenge;
            String nonce = taken.substring(2, taken.lastIndexOf(",s="));
            String last = "c=biws,r=" + damage(nonce, 8, "xyz");
            byte[] key = formatter.clientKey(salted.get(random.nextInt(8) > 0 ? user : pick(USERS)));
            byte[] signature = formatter.hmac(formatter.storedKey(key), bytes(parts[parts.length - 1] + "," + taken + "," + last));
            last = damage(last + ",p=" + Base64.getEncoder().encodeToString(ScramFormatter.xor(key, signature)), 5, signs);
            String end = challenge.isEmpty() ? "" : answer(server, last);
            OUT.println("scram" + hex(mechanism.mechanismName()) + hex(new BigInteger(nonce.substring(own.length()), 36).setBit(134).toByteArray())
                + hex(first) + hex(challenge) + hex(last) + hex(end) + hex(end.isEmpty() ? "" : server.getAuthorizationID()));
        }
    }

    static String kerberosRule() {
        int n = 1 + random.nextInt(2);
        String rule = "RULE:[" + n + ":" + pick("$1", "$1@$0", "$" + n + "-$1", "x$" + n + "$0", "$1/$" + n) + "]"
                + pick("", "", "(.*)", "(a.*)", "(.*@EX\\.ORG)", "([a-c]+)", "()", "(.*b|.*B)")
                + pick("", "s/@.*//", "s/[@.]//g", "s/a/Zz/", "s/a/$0$0/g", "s/(.)(.)/$2$1/", "s/^(.*)@.*$/$1/", "s/b*/-/g", "s/a/\\$/")
                + pick("", "", "/", "/L", "/U", "L", "U", "g");
        return random.nextInt(4) == 0 ? "DEFAULT" : random.nextInt(40) == 0 ? rule + pick("x", "//L", "LU") : rule;
    }

    static void kerberos() {
        String rules = kerberosRule() + pick("", "," + kerberosRule(), "," + kerberosRule() + "," + kerberosRule()), answer = "";
        String principal = some("abcB\u00e4-", 1 + random.nextInt(4)) + pick("", "", "/" + some("abh.", 3), "/a/b")
                + pick("@EX.ORG", "@EX.ORG", "@OTHER", "@ex.org");
        try {
            answer = hex(KerberosShortNamer.fromUnparsedRules("EX.ORG", List.of(rules.split(","))).shortName(KerberosName.parse(principal)));
        } catch (Exception e) {
            // refused
        }
        OUT.println("kerberos" + hex(rules) + hex(principal) + answer);
    }

    public static void main(String[] args) throws Exception {
        random = new Random(Long.parseLong(args[0]));
        Scram[] both = {new Scram(ScramMechanism.SCRAM_SHA_256), new Scram(ScramMechanism.SCRAM_SHA_512)};
        for (int i = Integer.parseInt(args[1]); i > 0; i--) {
            jaas();
            kerberos();
            both[i % 2].exchange();
        }
        OUT.flush();
    }
}
