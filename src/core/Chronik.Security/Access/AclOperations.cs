using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>The operations that people can name in the commands and in the console.</summary>
internal static class AclOperations
{
    public static readonly string[] Names =
        [.. Enum.GetValues<AclOperation>().Where(operation => operation > AclOperation.Any).Select(operation => $"{operation}")];

    /// <summary>Accepts DescribeConfigs, describe-configs and DESCRIBE_CONFIGS. Returns null for an unknown name.</summary>
    public static AclOperation? Parse(string text)
    {
        string letters = string.Concat(text.Where(letter => letter is not ('-' or '_')));
        string? name = Array.Find(Names, one => one.Equals(letters, StringComparison.OrdinalIgnoreCase));
        return name is null ? null : Enum.Parse<AclOperation>(name);
    }

    /// <summary>The operations that a check of <see cref="AclOperation.All"/> asks for.</summary>
    public static AclOperation[] AllOn(AclResourceType type) =>
        type == AclResourceType.TransactionalId ? [AclOperation.Write, AclOperation.Describe] : [.. Authorizer.OperationsOf(type)];

    /// <summary>The operations that a rule for this type of resource may have.</summary>
    public static AclOperation[] PossibleOn(AclResourceType type) => type switch
    {
        AclResourceType.TransactionalId => [.. AllOn(type), AclOperation.TwoPhaseCommit, AclOperation.All],
        AclResourceType.Cluster => [.. AllOn(type), AclOperation.Delete, AclOperation.All],
        _ => [.. AllOn(type), AclOperation.All],
    };
}
