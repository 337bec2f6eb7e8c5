using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>Refuses a request that lacks a permission of <see cref="SubjectAccess"/>, and tells the audit log.</summary>
internal sealed class Permissions(HttpCaller caller)
{
    public bool MayRead(StoredSchema schema) => MayRead(schema.Subject);

    public bool MayRead(string subject) => SubjectAccess.MayRead(caller, subject);

    public void Demand(AclOperation operation, string subject)
    {
        string topic = SubjectAccess.TopicOf(subject);
        if (AllowsOnTopic(operation, topic)) return;
        string needed = operation == AclOperation.Read ? "Read or Write" : $"{operation}";
        throw Refusal($"{needed} on the topic '{topic}' for the subject '{subject}'");
    }

    /// <summary>
    /// Returns the first of the versions with this schema id that the caller may read, or throws. The refusal names no subject, because
    /// anybody could learn the subjects by trying all ids.
    /// </summary>
    public StoredSchema DemandFirstReadable(IEnumerable<StoredSchema> uses, SchemaId id)
    {
        StoredSchema found = uses.FirstOrDefault(MayRead) ?? uses.FirstOrDefault() ?? throw RegistryErrors.NoSchema($"{id}");
        return AllowsOnTopic(AclOperation.Read, SubjectAccess.TopicOf(found.Subject))
            ? found
            : throw Refusal($"Read or Write on a topic whose subject has the schema {id}");
    }

    public void DemandOnCluster()
    {
        if (caller.Access?.Allows(caller.Client, AclOperation.AlterConfigs, AclResourceType.Cluster, AclRule.ClusterName) == false)
            throw Refusal("AlterConfigs on the cluster");
    }

    public void DemandSettingsChange(string scope)
    {
        if (SubjectName.Parse(scope).Name is "") DemandOnCluster();
        else Demand(AclOperation.AlterConfigs, scope);
    }

    /// <summary>Everybody reads the settings of the registry and of contexts, since subjects inherit them.</summary>
    public void DemandSettingsRead(string scope)
    {
        bool isOpen = SubjectName.Parse(scope).Name is "" || SubjectAccess.May(caller, AclOperation.DescribeConfigs, scope);
        if (!isOpen) Demand(AclOperation.Read, scope);
    }

    private bool AllowsOnTopic(AclOperation operation, string topic)
    {
        if (caller.Access is not AccessControl access) return true;
        if (operation == AclOperation.Read && access.Grants(caller.Client, AclOperation.Write, AclResourceType.Topic, topic)) return true;
        return access.Allows(caller.Client, operation, AclResourceType.Topic, topic);
    }

    private RegistryException Refusal(string permission) =>
        new(RegistryErrors.Forbidden, $"{caller.Client.Principal} needs the permission {permission}.");
}
