using System.Security.Cryptography;
using System.Text;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Mechanisms">The mechanisms for which the user has a password, such as SCRAM-SHA-512.</param>
internal sealed record ScramAccount(string Name, IReadOnlyList<string> Mechanisms);

/// <summary>Lists users, and sets and deletes their passwords. A request may change only one mechanism of a user.</summary>
internal static class UserChanges
{
    public const string Sha256 = SaslClient.Sha256;
    public const string Sha512 = SaslClient.Sha512;

    public static readonly IReadOnlyList<string> Mechanisms = [Sha512, Sha256];

    private const short Version = 0;
    private const int SaltLength = 25;

    /// <exception cref="ClientException">The broker refuses.</exception>
    public static Task<IReadOnlyList<ScramAccount>> ListAsync(KafkaCluster cluster) => DescribeAsync(cluster, null);

    /// <summary>Returns null if the user has no password.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<ScramAccount?> FindAsync(KafkaCluster cluster, string user) =>
        (await DescribeAsync(cluster, user)).SingleOrDefault();

    /// <summary>Creates a user, or replaces a password. Afterwards no older password works, with any mechanism.</summary>
    /// <param name="mechanisms">The mechanisms that get the password; null for both. The user loses the other one.</param>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task SetPasswordAsync(KafkaCluster cluster, string user, string password, IReadOnlyList<string>? mechanisms = null)
    {
        mechanisms ??= Mechanisms;
        if (password.Length == 0) throw new ClientException("the password is empty") { IsMisuse = true };
        await SetAsync(cluster, user, password, mechanisms[0]);
        string other = mechanisms[0] == Sha512 ? Sha256 : Sha512;
        try
        {
            if (mechanisms.Contains(other)) await SetAsync(cluster, user, password, other);
            else await DeleteAsync(cluster, user, other);
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            throw new ClientException(
                $"{user} has the new password for {mechanisms[0]}, but an old one may still work with {other}. "
                + $"Set the password again. The cause: {e.Message}");
        }
    }

    /// <summary>Deletes the passwords of all mechanisms. ACLs, quotas and tokens stay.</summary>
    /// <exception cref="ClientException">There is no such user, or the broker refuses.</exception>
    public static async Task DeleteAsync(KafkaCluster cluster, string user)
    {
        bool existed = false;
        foreach (string mechanism in Mechanisms) existed |= await DeleteAsync(cluster, user, mechanism);
        if (!existed) throw Missing(user);
    }

    public static ClientException Missing(string user) =>
        new($"{user}: there is no such user. `chronik user list` shows all users.") { Error = KafkaError.ResourceNotFound };

    private static async Task<IReadOnlyList<ScramAccount>> DescribeAsync(KafkaCluster cluster, string? user)
    {
        // An empty list means all users. So does null, but then Kafka 4.3 does not answer a client that it refuses.
        DescribeUserScramCredentialsRequest request = new() { Users = user is null ? [] : [new() { Name = user }] };
        DescribeUserScramCredentialsResponse answer = await cluster.AskAnyAsync(request, Version);
        AccessRefusal.ThrowIfError(user ?? "users", answer.ErrorCode, answer.ErrorMessage, AclOperation.Describe);
        List<ScramAccount> accounts = [];
        foreach (DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult one in answer.Results)
        {
            if ((KafkaError)one.ErrorCode == KafkaError.ResourceNotFound) continue;
            AccessRefusal.ThrowIfError(one.User, one.ErrorCode, one.ErrorMessage, AclOperation.Describe);
            accounts.Add(new(one.User, [.. Mechanisms.Where(name => one.CredentialInfos.Any(info => info.Mechanism == CodeOf(name)))]));
        }

        return [.. accounts.OrderBy(account => account.Name, StringComparer.Ordinal)];
    }

    private static async Task SetAsync(KafkaCluster cluster, string user, string password, string mechanism)
    {
        // The broker invents salts of digits and letters for unknown users. A salt of another form would show that this user exists.
        byte[] salt = Encoding.ASCII.GetBytes(RandomNumberGenerator.GetString("0123456789abcdefghijklmnopqrstuvwxyz", SaltLength));
        (HashAlgorithmName hash, int size) = mechanism == Sha256
            ? (HashAlgorithmName.SHA256, SHA256.HashSizeInBytes)
            : (HashAlgorithmName.SHA512, SHA512.HashSizeInBytes);
        AlterUserScramCredentialsRequest.ScramCredentialUpsertion credential = new()
        {
            Name = user,
            Mechanism = CodeOf(mechanism),
            Iterations = ScramCredential.MinIterations,
            Salt = salt,
            SaltedPassword = Rfc2898DeriveBytes.Pbkdf2(password, salt, ScramCredential.MinIterations, hash, size),
        };
        await AlterAsync(cluster, user, new() { Upsertions = [credential] });
    }

    /// <summary>Returns false if the user has no password for the mechanism.</summary>
    private static async Task<bool> DeleteAsync(KafkaCluster cluster, string user, string mechanism)
    {
        try
        {
            await AlterAsync(cluster, user, new() { Deletions = [new() { Name = user, Mechanism = CodeOf(mechanism) }] });
            return true;
        }
        catch (ClientException e) when (e.Error == KafkaError.ResourceNotFound)
        {
            return false;
        }
    }

    private static async Task AlterAsync(KafkaCluster cluster, string user, AlterUserScramCredentialsRequest request)
    {
        AlterUserScramCredentialsResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(request, Version);
        AccessRefusal.ThrowIfError(user, answer.Results[0].ErrorCode, answer.Results[0].ErrorMessage, AclOperation.Alter);
    }

    private static sbyte CodeOf(string mechanism) => mechanism switch
    {
        Sha256 => (sbyte)ScramMechanism.Sha256,
        Sha512 => (sbyte)ScramMechanism.Sha512,
        _ => throw new ClientException($"there is no mechanism {mechanism}; use {Sha512} or {Sha256}") { IsMisuse = true },
    };
}
