using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Creates, renews and deletes delegation tokens.</summary>
internal static class TokenCommands
{
    private const long NoExpiry = -1; // In the result of a refused command.

    public static ItemResult Create(Draft draft, CreateToken create)
    {
        IEnumerable<string> principals = create.Token.Renewers.Prepend(create.Token.Owner);
        if (principals.FirstOrDefault(principal => !DelegationToken.IsUser(principal)) is { } nonUser)
            return new ItemResult(KafkaError.InvalidPrincipalType, $"{nonUser} cannot own or renew a token: only a User can.");
        if (draft.Image.Security.Tokens.ContainsKey(create.Id))
            return new ItemResult(KafkaError.DuplicateResource, $"There is a token with the id {create.Id}.");
        draft.Add(new TokenChanged(create.Id, create.Token));
        return new ItemResult(KafkaError.None, null);
    }

    public static TokenResult Extend(Draft draft, ExtendToken extend)
    {
        if (!draft.Image.Security.Tokens.TryGetValue(extend.Id, out DelegationToken? token))
            return new(KafkaError.DelegationTokenNotFound, "Delegation Token is not found on server.", NoExpiry);
        if (!token.MayChange(extend.Principal))
            return new(KafkaError.DelegationTokenOwnerMismatch, "Specified Principal is not valid Owner/Renewer.", NoExpiry);
        // A negative period deletes the token. A record with a null token stands for a deletion.
        if (extend.ForMs < 0)
        {
            draft.Add(new TokenChanged(extend.Id, null));
            return new(KafkaError.None, null, extend.NowMs);
        }

        if (token.ExpiresMs < extend.NowMs) return new(KafkaError.DelegationTokenExpired, "Delegation Token is expired.", NoExpiry);
        // MaxMs is the latest time of expiry. The inner Min only keeps a huge period from overflowing the sum.
        long expires = Math.Min(token.MaxMs, extend.NowMs + Math.Min(extend.ForMs, token.MaxMs));
        if (expires != token.ExpiresMs) draft.Add(new TokenChanged(extend.Id, token with { ExpiresMs = expires }));
        return new(KafkaError.None, null, expires);
    }

    public static ItemResult RemoveExpired(Draft draft, RemoveExpiredTokens remove)
    {
        string[] expired = [.. draft.Image.Security.Tokens.Where(token => token.Value.ExpiresMs < remove.NowMs).Select(token => token.Key)];
        foreach (string id in expired.Order(StringComparer.Ordinal)) draft.Add(new TokenChanged(id, null));
        return new ItemResult(KafkaError.None, null);
    }
}
