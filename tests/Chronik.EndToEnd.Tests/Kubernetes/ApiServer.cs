using System.Collections.Concurrent;
using System.Diagnostics;
using System.Security.Cryptography;

namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>
/// Kubernetes' API server with its etcd, on loopback. It validates and stores objects. No controller runs, so no pod ever starts.
/// </summary>
internal sealed class ApiServer : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-kubernetes-").FullName;
    private readonly List<Process> _processes = [];
    private readonly ConcurrentQueue<string> _lines = new();

    private ApiServer()
    {
    }

    private string Config => $"--kubeconfig={_folder}/config";

    public static async Task<ApiServer> StartAsync()
    {
        ApiServer server = new();
        try
        {
            server.Launch();
            await Eventually.TrueAsync(server.IsReadyAsync);
            return server;
        }
        catch (Exception e)
        {
            server.Dispose();
            throw new InvalidOperationException($"{e.Message}\n{string.Join('\n', server._lines.TakeLast(30))}", e);
        }
    }

    /// <summary>Fails if the server refuses the command, or warns of it. Words are separated by spaces.</summary>
    public Task<string> KubectlAsync(string command, string? input = null) =>
        Shell.RunAsync("kubectl", [Config, $"--cache-dir={_folder}/cache", "--warnings-as-errors", .. command.Split(' ')], input);

    public Task<string> HelmAsync(params string[] arguments) =>
        Shell.RunAsync("env", [$"KUBECACHEDIR={_folder}/cache", "helm", Config, .. arguments]);

    public void Dispose()
    {
        foreach (Process process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private void Launch()
    {
        string etcd = $"http://127.0.0.1:{FreePort.Next()}", peer = $"http://127.0.0.1:{FreePort.Next()}";
        int port = FreePort.Next();
        string token = RandomNumberGenerator.GetHexString(32);
        using RSA key = RSA.Create(2048);
        File.WriteAllText($"{_folder}/accounts.key", key.ExportRSAPrivateKeyPem());
        File.WriteAllText($"{_folder}/tokens", $"{token},admin,admin,system:masters\n");
        File.WriteAllText($"{_folder}/config", $$"""
            apiVersion: v1
            kind: Config
            clusters: [{name: test, cluster: {server: "https://127.0.0.1:{{port}}", certificate-authority: apiserver.crt} }]
            users: [{name: admin, user: {token: "{{token}}"} }]
            contexts: [{name: test, context: {cluster: test, user: admin} }]
            current-context: test
            """);
        Start(
            "etcd", $"--data-dir={_folder}/etcd", $"--listen-client-urls={etcd}", $"--advertise-client-urls={etcd}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}");

        // The server accepts a loopback address as its own only without the reconciler of endpoints.
        Start(
            "kube-apiserver", $"--etcd-servers={etcd}", $"--cert-dir={_folder}", "--bind-address=127.0.0.1", $"--secure-port={port}",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", $"--token-auth-file={_folder}/tokens",
            "--authorization-mode=RBAC", "--service-account-issuer=https://localhost", $"--service-account-key-file={_folder}/accounts.key",
            $"--service-account-signing-key-file={_folder}/accounts.key");
    }

    private void Start(string program, params string[] arguments)
    {
        Process process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        _processes.Add(process);
        process.ErrorDataReceived += (_, line) => _lines.Enqueue($"{program}: {line.Data}");
        process.BeginErrorReadLine();
    }

    private async Task<bool> IsReadyAsync()
    {
        if (_processes.Find(process => process.HasExited) is { } ended)
            throw new InvalidOperationException($"{ended.StartInfo.FileName} has ended");
        try
        {
            return await KubectlAsync("get --raw /readyz") == "ok";
        }
        catch (InvalidOperationException e)
        {
            throw new RetryException(e.Message);
        }
    }
}
