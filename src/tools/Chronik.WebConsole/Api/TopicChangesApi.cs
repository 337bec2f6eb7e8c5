using Chronik.Admin;
using Chronik.Client;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.WebConsole;

/// <summary>Changes topics with the requests of a Kafka client, and says what each change does.</summary>
internal static class TopicChangesApi
{
    private static readonly string[] DeletingSettings = ["cleanup.policy", "retention.ms", "retention.bytes"];

    public static async Task<Change> CreateAsync(ApiCall call, TopicCreation topic)
    {
        (string Name, string Value)[] settings =
            [.. (topic.Settings ?? []).Where(one => one.Value is not null)
                .Select(one => (one.Key, Amounts.ToBrokerValue(one.Key, one.Value!)))];
        if (TopicNames.Refusal(topic.Name) is not null) throw Refusal.Of(topic.Name, KafkaError.InvalidTopicException);

        // By default, a topic of scheduled records gets as many partitions as its target topic.
        (int? targetPartitions, string? note) = await ScheduleTargets.ForNewTopicAsync(call.Cluster, settings);
        CreateTopicsResponse.CreatableTopicResult result = (await TopicChanges.CreateAsync(
            call.Cluster, [topic.Name], topic.Partitions ?? targetPartitions ?? TopicChanges.Default,
            topic.Replicas ?? TopicChanges.Default,
            settings, call.IsDry))[0];
        Refusal.ThrowIfError(topic.Name, result.ErrorCode, result.ErrorMessage);
        List<string> command = ["topic", "create", topic.Name];
        if (topic.Partitions is { } partitions) command.AddRange("-p", $"{partitions}");
        if (topic.Replicas is { } replicas) command.AddRange("-r", $"{replicas}");
        foreach ((string name, string value) in settings) command.AddRange("-c", $"{name}={value}");

        // The broker names the numbers only to callers that may read the topic's settings.
        string shape = result.NumPartitions < 0 ? ""
            : $" with {Words.Count(result.NumPartitions, "partition")} and {Words.Count(result.ReplicationFactor, "replica")} of each";
        List<string> warnings = note is null ? [] : [note];
        if (result.ReplicationFactor == 1 && call.Metadata.Brokers.Count > 1)
            warnings.Add("With 1 replica, a partition is not available while its node is down.");
        return new Change($"Create the topic {topic.Name}{shape}.", call.Command(command)) { Warnings = warnings };
    }

    public static async Task<Change> GrowAsync(ApiCall call, TopicGrowth growth)
    {
        TopicImage topic = call.RequireTopic(AclOperation.Alter);
        await TopicChanges.GrowAsync(call.Cluster, topic.Name, growth.Count, call.IsDry);
        return new Change(
            $"Give {topic.Name} {Words.Count(growth.Count, "partition")} instead of {topic.Partitions.Length}.",
            call.Command("topic", "partitions", topic.Name, $"{growth.Count}"))
        {
            Warnings = ["You cannot remove partitions again. New records may go to another partition than older ones with the same key."],
        };
    }

    public static async Task<Change> AlterAsync(ApiCall call, Dictionary<string, string?> changes)
    {
        string topic = call.RequireTopic(AclOperation.AlterConfigs).Name;
        if (changes.Count == 0) throw ApiException.BadRequest("name a setting, such as {\"retention.ms\": \"3600000\"}");
        changes = changes.ToDictionary(one => one.Key, one => one.Value is null ? null : Amounts.ToBrokerValue(one.Key, one.Value));
        Dictionary<string, string?> before =
            (await TopicSettings.ReadAsync(call.Cluster, topic)).ToDictionary(one => one.Name, one => one.Value);
        await TopicSettings.AlterAsync(call.Cluster, topic, changes.Select(one => (one.Key, one.Value)), call.IsDry);
        IEnumerable<string> steps =
            changes.Select(one => $"{one.Key} from {before.GetValueOrDefault(one.Key) ?? "nothing"} to {one.Value ?? "its default"}");
        IEnumerable<string> arguments =
            changes.SelectMany(one => one.Value is null ? ["--reset", one.Key] : new[] { $"{one.Key}={one.Value}" });
        string[] deliveryWarnings = await StoppedDeliveries.WarningsAsync(call.Cluster, topic, changes.Select(one => (one.Key, one.Value)));
        return new Change($"In {topic}, change {string.Join(", and ", steps)}.", call.Command(["topic", "config", topic, .. arguments]))
        {
            Warnings = changes.Keys.Intersect(DeletingSettings).Any()
                ? ["The broker soon deletes the records that the new value no longer keeps. You cannot get them back.", .. deliveryWarnings]
                : deliveryWarnings,
        };
    }

    public static async Task<Change> EmptyAsync(ApiCall call)
    {
        TopicImage topic = RequireNotInternal(call, call.RequireTopic(AclOperation.Delete));
        if (TopicConfigs.Parse(call.Metadata, topic, call.Api.Node.Id, call.Api.Node.Settings) is { IsCompacted: true, IsDeleted: false })
            throw TopicChanges.OnlyCompacted(topic.Name);
        Change change = new(
            $"Delete {await ContentsAsync(call, topic)} of {topic.Name}. The topic and its settings stay, and offsets count on.",
            call.Command("topic", "empty", topic.Name))
        {
            Warnings = await LossesAsync(call, topic),
        };
        if (call.IsDry) return change;
        await TopicChanges.EmptyAsync(call.Cluster, topic.Name);
        call.Api.View.Groups.Forget();
        return change;
    }

    public static async Task<Change> DeleteAsync(ApiCall call)
    {
        // As in Kafka, Delete on the cluster allows deleting every topic.
        if (!call.May(AclOperation.Delete, AclResource.Cluster)) call.Require(AclOperation.Delete, AclResource.Topic(call["topic"]));
        TopicImage topic = RequireNotInternal(
            call, call.Metadata.Topics.GetValueOrDefault(call["topic"])
            ?? throw Refusal.Of(call["topic"], KafkaError.UnknownTopicOrPartition));
        Change change = new(
            $"Delete the topic {topic.Name} with {await ContentsAsync(call, topic)}. Groups lose their offsets in it.",
            call.Command("topic", "delete", topic.Name))
        {
            Warnings = [.. await LossesAsync(call, topic), .. StoppedDeliveries.Warnings(call.Metadata, topic.Name, Sees)],
        };
        if (call.IsDry) return change;
        DeleteTopicsResponse.DeletableTopicResult result = (await TopicChanges.DeleteAsync(call.Cluster, [topic.Name]))[0];
        Refusal.ThrowIfError(topic.Name, result.ErrorCode, result.ErrorMessage);
        call.Api.View.Groups.Forget();
        return change;

        bool Sees(ConfigResource source) =>
            call.Caller.Sees(source.Kind == ConfigResourceKind.Topic ? AclResourceType.Topic : AclResourceType.Group, source.Name);
    }

    private static TopicImage RequireNotInternal(ApiCall call, TopicImage topic) => TopicNames.IsInternal(topic.Name)
        ? throw ApiException.BadRequest($"{call["topic"]} belongs to the brokers: its records cannot be deleted here")
        : topic;

    private static async Task<string> ContentsAsync(ApiCall call, TopicImage topic)
    {
        TopicSummary? summary = call.Caller.SeesTopic(topic.Name) ? await TopicsApi.SummarizeAsync(call, topic) : null;
        if (summary?.Records is not { } records) return "all records";
        string count = Words.Count(records, "record");
        return records > 0 && summary.Bytes > 0 ? $"{count} ({Words.Size(summary.Bytes.Value)})" : count;
    }

    private static async Task<IReadOnlyList<string>> LossesAsync(ApiCall call, TopicImage topic)
    {
        GroupPage readers = await call.Api.View.Groups.PageAsync(
            new ListQuery(Filter: "", Order: "lag", Offset: 0, Limit: 3), topic.Name, call.Caller.Sees);
        List<string> warnings = ["You cannot undo this."];
        IEnumerable<string> names =
            readers.Rows.Select(group => group.Lag is > 0 and { } lag ? $"{group.Id} ({Words.Count(lag, "unread record")})" : group.Id);
        string more = readers.Total > readers.Rows.Count ? $" and {readers.Total - readers.Rows.Count} more" : "";
        if (readers.Total > 0)
            warnings.Add($"The topic is read by {Words.Count(readers.Total, "group")}: {string.Join(", ", names)}{more}.");
        if (readers.IsIncomplete) warnings.Add("Some groups are not known at the moment. They may read the topic, too.");
        return warnings;
    }
}
