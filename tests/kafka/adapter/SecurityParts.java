// The stand-ins for ACLs, tokens and SCRAM credentials. They read the node's metadata, and change ACLs by requests. None decides on access.
package adapter;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.io.IOException;
import java.util.List;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.*;

class SecurityParts {
    /** Null if the test has configured none. */
    static Object authorizer(Node node) {
        if (node.config.getString("authorizer.class.name").isEmpty()) return null;
        return Plugin.wrapInstance(StandIn.of(node, Authorizer.class, (method, args) -> switch (method.getName()) {
            case "acls" -> node.metadata.wholeImage().acls().acls().values().stream().map(acl -> acl.toBinding())
                .filter(((AclBindingFilter) args[0])::matches).toList();
            case "createAcls" -> create(node, (List<?>) args[1]);
            case "deleteAcls" -> delete(node, (List<?>) args[1]);
            default -> StandIn.UNKNOWN;
        }), null, "");
    }

    private static List<?> create(Node node, List<?> acls) throws IOException {
        if (acls.isEmpty()) return acls;
        var creations = acls.stream().map(acl -> CreateAclsRequest.aclCreation((AclBinding) acl)).toList();
        var request = new CreateAclsRequest.Builder(new CreateAclsRequestData().setCreations(creations));
        CreateAclsResponse response = node.client.askController(request);
        return response.results().stream().map(result -> completedFuture(new AclCreateResult(error(result.errorCode())))).toList();
    }

    private static List<?> delete(Node node, List<?> filters) throws IOException {
        if (filters.isEmpty()) return filters;
        var wanted = filters.stream().map(filter -> DeleteAclsRequest.deleteAclsFilter((AclBindingFilter) filter)).toList();
        var request = new DeleteAclsRequest.Builder(new DeleteAclsRequestData().setFilters(wanted));
        DeleteAclsResponse response = node.client.askController(request);
        return response.filterResults().stream().map(result -> completedFuture(deleted(result))).toList();
    }

    private static AclDeleteResult deleted(DeleteAclsResponseData.DeleteAclsFilterResult result) {
        if (result.errorCode() != 0) return new AclDeleteResult(error(result.errorCode()));
        return new AclDeleteResult(result.matchingAcls().stream()
            .map(acl -> new AclDeleteResult.AclBindingDeleteResult(DeleteAclsResponse.aclBinding(acl), error(acl.errorCode()))).toList());
    }

    private static ApiException error(short code) {
        return Errors.forCode(code).exception();
    }

    static DelegationTokenCache tokens(Node node) throws IOException {
        DelegationTokenCache cache = new DelegationTokenCache(ScramMechanism.mechanismNames());
        node.metadata.wholeImage().delegationTokens().tokens().forEach((id, token) -> cache.addToken(id, token.tokenInformation()));
        return cache;
    }

    /** The caller polls a part of the result, which cannot change. So the node first catches up with the others. */
    static CredentialProvider credentials(Node node) throws Exception {
        for (Node other : node.lane.nodes) {
            long offset = other.shared.clusterId().equals(node.shared.clusterId()) ? other.metadata.image().offset() : -1;
            node.await("the metadata", () -> node.metadata.image().offset() >= offset);
        }
        CredentialProvider provider = new CredentialProvider(ScramMechanism.mechanismNames(), null);
        node.metadata.wholeImage().scram().mechanisms().forEach((mechanism, users) ->
            users.forEach((name, stored) -> provider.updateCredential(mechanism, name, stored.toCredential())));
        return provider;
    }
}
