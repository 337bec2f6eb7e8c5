using static Chronik.Http.HttpAudience;
using static Chronik.WebConsole.ApiRoute;
using static Chronik.WebConsole.ApiV1;

namespace Chronik.WebConsole;

/// <summary>The routes of <see cref="ApiV1"/> for groups.</summary>
internal static class GroupRoutes
{
    private static readonly ApiParameter GroupId = new("id", "string", "The group's id, if a path cannot hold it. It replaces {group}");

    public static ApiRoute[] Create() =>
    [
        Get(OperatorsAndClients, "groups", "The groups with their lag and condition",
            StatusJson.Default.GroupPage, GroupsApi.ListAsync,
            [.. Paging, Order("name (the default), lag or condition"),
                new("topic", "string", "Only groups that read this topic, with their lag there")]),
        Get(KafkaClients, "groups/{group}", "A group: members, a page of its partitions, its lag over time, and why it is behind",
            ApiJson.Default.GroupAnswer, GroupsApi.DescribeAsync, [.. Paging, Order("name (the default) or lag"), GroupId]),
        Get(KafkaClients, "groups/{group}/settings", "The settings of a group",
            ApiJson.Default.IReadOnlyListSettingRow, GroupSettingsApi.ReadAsync, GroupId),
        Change(KafkaClients, "PATCH", "groups/{group}/settings", "Change settings. Null gives a setting its default",
            ApiJson.Default.DictionaryStringString, GroupSettingsApi.AlterAsync, GroupId),
        Change(KafkaClients, "POST", "groups/{group}/reset", "Change the offsets of a group without members", ApiJson.Default.OffsetReset,
            GroupsApi.ResetAsync, GroupId),
        Change(KafkaClients, "DELETE", "groups/{group}", "Delete a group without members, with its offsets",
            GroupsApi.DeleteAsync, GroupId),
    ];
}
