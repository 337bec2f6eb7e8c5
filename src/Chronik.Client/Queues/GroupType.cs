using Chronik.Metadata;
using Chronik.Model;
using static Chronik.Model.QueueKeys;

namespace Chronik.Client;

/// <summary>
/// Records in a group's settings as which type it reads a topic. A worker for a derived type finishes the jobs of its siblings unseen. That
/// is safe only if no other worker of the group is meant to get them.
/// </summary>
/// <remarks>Workers append to a list, and a topic's first item counts. So if two types start at once, one worker stops.</remarks>
internal sealed class GroupType(ShareOptions queue)
{
    /// <summary>Stands for each type whose handler gets all records.</summary>
    private const string All = "*";

    private readonly SettingsOwner _group = new(ConfigResourceKind.Group, queue.Group);
    private readonly string _own = $"{queue.Topic}:{(queue.DerivedType is { } name ? Uri.EscapeDataString(name) : All)}";

    public static IEnumerable<string> TopicsIn(IReadOnlyList<SettingRow> settings) => ItemsIn(settings).Select(TopicOf);

    /// <returns>False if the group has no type, and cannot get one.</returns>
    /// <exception cref="ClientException">The group has another type.</exception>
    public async Task<bool> RequireAsync(KafkaCluster cluster, IReadOnlyList<SettingRow> known)
    {
        if (!queue.HasHandler) return false;
        if (FirstIn(known) is null)
        {
            bool mayRecord = queue.ConfiguresGroup && known.Any(row => row.Name == ValueTypes);
            if (!mayRecord || !await TryChangeAsync(cluster, ConfigOperation.Append)) return false;
            known = await _group.WaitForCoordinatorAsync(cluster, ValueTypes, settings => FirstIn(settings) is not null);
            if (FirstIn(known) != _own) await TryChangeAsync(cluster, ConfigOperation.Subtract);
        }

        if (FirstIn(known) == _own) return true;
        string changed = string.Join(',', ItemsIn(known).Where(item => TopicOf(item) != queue.Topic).Append(_own));
        throw new ClientException(
            $"The group {queue.Group} reads {queue.Topic} as {Describe(FirstIn(known)!)}, and this worker as {Describe(_own)}. "
            + "Each job goes to one worker, so give each type its own group. To change the group's type, stop its workers, and run: "
            + GroupCommandLines.Configure(queue.Group, [(ValueTypes, changed)]));
    }

    private static string[] ItemsIn(IReadOnlyList<SettingRow> settings) =>
        ItemsOf(settings.FirstOrDefault(row => row.Name == ValueTypes)?.Value);

    private static string TopicOf(string item) => item.Split(':')[0];

    private static string Describe(string item) => item.Split(':')[^1] is not All and var name ? $"the type {name}" : "all its types";

    private string? FirstIn(IReadOnlyList<SettingRow> settings) => Array.Find(ItemsIn(settings), item => TopicOf(item) == queue.Topic);

    /// <summary>False without the permission, or below level 9. The worker then makes letters of siblings.</summary>
    private async Task<bool> TryChangeAsync(KafkaCluster cluster, ConfigOperation operation)
    {
        try
        {
            await _group.AlterAsync(cluster, [new ConfigChange(ValueTypes, operation, _own)]);
            return true;
        }
        catch (ClientException e) when (e.IsDenied || e.Error == KafkaError.InvalidConfig)
        {
            return false;
        }
    }
}
