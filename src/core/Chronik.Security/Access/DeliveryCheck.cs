using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>Adds to an <see cref="AclCheck"/> what brokers demand because of schedules and dead letters.</summary>
/// <remarks>
/// A source is a schedule (a topic of records that wait for their time) or a group with dead letters. Its target is the topic that receives
/// these records. A need is one operation on one resource, and a note is a hint for the person who runs the check.
/// </remarks>
/// <param name="targets">The topics to which each schedule or group sends its records.</param>
internal sealed class DeliveryCheck(AclCheck check, IReadOnlyList<KeyValuePair<ConfigResource, string>> targets)
{
    /// <summary>The topics and groups whose targets matter.</summary>
    public static ConfigResource[] SourcesOf(IEnumerable<AclNeed> needs) => [.. needs.Where(CanCauseDeliveries).Select(SourceOf)];

    /// <summary>The topics to be created. A schedule or a group may still name them as its target.</summary>
    public static string[] CreatedBy(IEnumerable<AclNeed> needs) => [.. needs.Where(Creates).Select(need => need.Name)];

    /// <summary>The needs, and Write on the targets of their schedules.</summary>
    public AclNeed[] WithTargetWrites(AclNeed[] needs) =>
        [.. needs.Union(needs.Where(need => need.Type == AclResourceType.Topic).SelectMany(WritesOnTargets))];

    /// <summary>
    /// Explains which needs also require Write on a target. <see cref="WithTargetWrites"/> does not add that permission for a group,
    /// because most settings of a group can be changed without it.
    /// </summary>
    public IEnumerable<string> Notes(AclNeed[] needs) => needs.Select(NoteOn).OfType<string>().Distinct();

    /// <summary>Why brokers refuse a need although the ACLs allow it; null if they do not.</summary>
    public string? WhyRefused(AclNeed need)
    {
        if (!Creates(need) || !check.Decide(need).IsAllowed) return null;

        IEnumerable<ConfigResource> sources = targets.Where(link => link.Value == need.Name).Select(link => link.Key);
        return new TargetNames(check.Acls, Allows).WhyNotCreate(check.Client, need.Name, sources);

        // Describe always counts as allowed: the caller has seen the sources, so the reason may name them.
        bool Allows(Client client, AclNeed wanted) =>
            wanted.Operation == AclOperation.Describe || (check with { Client = client }).Decide(wanted).IsAllowed;
    }

    private static bool Creates(AclNeed need) => need is { Operation: AclOperation.Create, Type: AclResourceType.Topic };

    private static bool CanCauseDeliveries(AclNeed need) =>
        need is { Operation: AclOperation.Write or AclOperation.AlterConfigs, Type: AclResourceType.Topic or AclResourceType.Group };

    private static ConfigResource SourceOf(AclNeed need) =>
        new(need.Type == AclResourceType.Topic ? ConfigResourceKind.Topic : ConfigResourceKind.Group, need.Name);

    private string? NoteOn(AclNeed need)
    {
        if (WritesOnTargets(need).OrderBy(one => check.Decide(one).IsAllowed).ToArray() is not [var write, ..])
        {
            bool configuresGroup = need.Type == AclResourceType.Group && CanCauseDeliveries(need);
            return configuresGroup ? $"setting {DeadLetterConfigs.Topic} also needs Write on that topic" : null;
        }

        if (need.Type == AclResourceType.Topic) return $"{need.Name} is a schedule, so it also needs Write on its target {write.Name}";
        if (check.Decide(write).IsAllowed) return null;
        return $"sending letters or copies to {write.Name} by errors.deadletterqueue.* is refused: that also needs Write on the topic";
    }

    private IEnumerable<AclNeed> WritesOnTargets(AclNeed need) => targets
        .Where(link => CanCauseDeliveries(need) && link.Key == SourceOf(need))
        .Select(link => new AclNeed(AclOperation.Write, AclResourceType.Topic, link.Value));
}
