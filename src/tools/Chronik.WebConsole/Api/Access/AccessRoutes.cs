using static Chronik.Http.HttpAudience;
using static Chronik.WebConsole.ApiRoute;

namespace Chronik.WebConsole;

/// <summary>The routes for ACLs, users, quotas and the settings of brokers.</summary>
/// <remarks>No name is part of a path, because browsers and proxies change paths with slashes and dots.</remarks>
internal static class AccessRoutes
{
    private static readonly ApiParameter Node = new("node", "integer", "The id of one node. Without it: what all nodes share");

    private static readonly ApiParameter[] Rule =
    [
        .. ((string[])["principal", "permission", "operation", "type", "pattern", "name", "host"])
            .Select(field => new ApiParameter(field, "string", $"Required: the rule's {field}, as the list has it")),
    ];

    private static readonly ApiParameter[] Question =
    [
        new("user", "string", "Required: the user's name"),
        new("role", "string", "producer or consumer"),
        new("operation", "string", "Instead of a role: one operation, such as Read"),
        new("topic", "string", "The name of a topic"),
        new("group", "string", "The id of a group"),
        new("transactionalId", "string", "A transactional id"),
        new("cluster", "boolean", "true: the cluster"),
        new("host", "string", "The client's IP address. Without it, rules for single addresses do not count"),
    ];

    public static ApiRoute[] Create() =>
    [
        Get(KafkaClients, "rights", "The access control list, and the users",
            ApiJson.Default.RightsPage, SecurityApi.AclsAsync, ApiV1.Paging),
        Change(KafkaClients, "POST", "rights", "Add ACLs for a producer, a consumer or one operation",
            ApiJson.Default.AclRequest, AclChangesApi.AddAsync),
        Change(KafkaClients, "DELETE", "rights", "Delete one ACL", AclChangesApi.DeleteAsync, Rule),
        Get(KafkaClients, "rights/check", "Whether a user may do something, and by which rule",
            ApiJson.Default.AccessAnswer, AccessCheckApi.CheckAsync, Question),
        Get(KafkaClients, "users", "The users with a password", ApiJson.Default.UserPage, SecurityApi.UsersAsync, ApiV1.Paging),
        Change(KafkaClients, "POST", "users", "Create a user", ApiJson.Default.UserPassword, UserChangesApi.CreateAsync),
        Change(KafkaClients, "DELETE", "users", "Delete a user", UserChangesApi.DeleteAsync,
            new ApiParameter("name", "string", "Required: the user's name")),
        Change(KafkaClients, "POST", "users/password", "Give a user a new password",
            ApiJson.Default.UserPassword, UserChangesApi.ReplacePasswordAsync),
        Get(KafkaClients, "quotas", "The quotas of users, clients and addresses",
            ApiJson.Default.QuotaPage, SecurityApi.QuotasAsync, ApiV1.Paging),
        Change(KafkaClients, "PATCH", "quotas", "Set limits. Null deletes a limit. An empty name stands for the default",
            ApiJson.Default.QuotaRequest, QuotaChangesApi.AlterAsync),
        Get(KafkaClients, "entrances", "The ports of this node, and whom they admit",
            ApiJson.Default.IReadOnlyListEntranceRow, SecurityApi.EndpointsAsync),
        Get(KafkaClients, "settings", "The settings of brokers",
            ApiJson.Default.IReadOnlyListSettingRow, BrokerSettingsApi.ReadAsync, Node),
        Change(KafkaClients, "PATCH", "settings", "Change settings of brokers. Null resets a setting",
            ApiJson.Default.DictionaryStringString, BrokerSettingsApi.AlterAsync, Node),
    ];
}
