namespace Chronik.Metadata;

/// <summary>Decides on the commands for ACLs, users, quotas and tokens, all of which need the same level.</summary>
internal static class SecurityCommands
{
    public static IEnumerable<ItemResult> Decide(Draft draft, SecurityCommand command) => command switch
    {
        CreateAcls create => AclCommands.Create(draft, create),
        DeleteAcls delete => AclCommands.Delete(draft, delete),
        AlterCredentials alter => CredentialCommands.Alter(draft, alter),
        AlterQuotas alter => QuotaCommands.Alter(draft, alter),
        CreateToken create => [TokenCommands.Create(draft, create)],
        ExtendToken extend => [TokenCommands.Extend(draft, extend)],
        RemoveExpiredTokens remove => [TokenCommands.RemoveExpired(draft, remove)],
        _ => throw new ArgumentException($"no rule for {command.GetType().Name}", nameof(command)),
    };
}
