using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>
/// Decides whether a topic may be created while a schedule or a group still names it as its delivery target. Their records would enter
/// the new topic, which may belong to another team. See docs/decisions/delivery-permissions.md.
/// </summary>
/// <remarks>
/// Such a schedule or group is a source. Its owners are the clients that an ACL lets control it: with Write on the schedule, or
/// AlterConfigs on the group. The topic may be created if an owner may write to it. If the source has no owner, the creator must be allowed
/// to read the source.
/// </remarks>
/// <param name="allows">Whether a client has a permission.</param>
internal sealed class TargetNames(AclTable acls, Func<Client, AclNeed, bool> allows)
{
    /// <summary>Why the client may not create the topic; null if it may.</summary>
    /// <param name="sources">The schedules and groups that name the topic as their delivery target.</param>
    public string? WhyNotCreate(Client creator, string topic, IEnumerable<ConfigResource> sources) =>
        sources.Select(source => WhyNotCreate(creator, topic, source)).FirstOrDefault(reason => reason is not null);

    private string? WhyNotCreate(Client creator, string topic, ConfigResource source)
    {
        bool isGroup = source.Kind == ConfigResourceKind.Group;
        AclNeed control = isGroup
            ? new(AclOperation.AlterConfigs, AclResourceType.Group, source.Name)
            : new(AclOperation.Write, AclResourceType.Topic, source.Name);
        AclNeed write = new(AclOperation.Write, AclResourceType.Topic, topic);
        Client[] owners = [.. OwnersOf(control, creator)];
        if (owners.Any(owner => allows(owner, write))) return null;
        if (owners.Length == 0 && allows(creator, control with { Operation = AclOperation.Read })) return null;

        string kind = isGroup ? "group" : "schedule";
        string name = allows(creator, control with { Operation = AclOperation.Describe }) ? $"the {kind} {source.Name}" : $"a {kind}";
        string grant = owners.Length == 0
            ? $"the topic's creator needs Read on that {kind}"
            : $"a user with {control.Operation} on that {kind} needs Write on {topic}";
        string removal = isGroup ? $"change the group's {DeadLetterConfigs.Topic}" : "delete the schedule";
        return $"{name} still sends its records to {topic}. To let them in, {grant}. To keep them out, {removal} first";
    }

    /// <summary>The clients whom an ACL gives control of the source, once for each address that their ACLs on topics name.</summary>
    private IEnumerable<Client> OwnersOf(AclNeed control, Client creator)
    {
        foreach (AclRule rule in acls.Select(new AclFilter(control.Type, control.Name, AclPatternType.Match)))
        {
            // A rule for all names belongs to an operator or a tool, and says nothing about teams.
            if (rule.Permission != AclPermission.Allow || rule.ResourceName == AclRule.AnyName) continue;
            if (rule.Operation != control.Operation && rule.Operation != AclOperation.All) continue;
            Client owner = rule.Principal == AclRule.AnyUser ? creator : new Client(Principal.Parse(rule.Principal), rule.Host);
            if (!allows(owner, control)) continue;

            // An owner may control the source from one host and write to the topic from another, so each host is tried.
            IEnumerable<string> hosts = acls.Of(owner.Principal.Text, AclResourceType.Topic).Select(topicRule => topicRule.Host);
            foreach (string host in hosts.Append(owner.Host).Distinct()) yield return owner with { Host = host };
        }
    }
}
