using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Chronik.Protocol;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>Every piece of C# in the documents compiles, and the list of APIs is the broker's.</summary>
public sealed partial class DocumentsTests
{
    private const string AppHost = """
        global using Aspire.Hosting;
        global using Orders;
        namespace Projects { public class Shop : IProjectMetadata { public string ProjectPath => ""; } }
        """;

    public static TheoryData<string> Pages =>
        [.. AllPages.Where(page => DocumentCode.Blocks(DocumentCode.Read(page), "csharp").Length > 0)];

    private static IEnumerable<string> AllPages => Directory.EnumerateFiles(DocumentCode.Repository, "*.md", SearchOption.AllDirectories)
        .Select(file => Path.GetRelativePath(DocumentCode.Repository, file).WithSlashes())
        .Where(page => !page.Split('/').Any(folder => folder is "bin" or "obj" or "node_modules"));

    [Theory]
    [MemberData(nameof(Pages))]
    public void The_code_in_a_page_compiles(string page)
    {
        string service = DocumentCode.Read("samples/Orders/OrderService.cs");
        foreach (string code in DocumentCode.Blocks(DocumentCode.Read(page), "csharp")) DocumentCode.Compile(code, AppHost, service);
    }

    [Fact]
    public void No_code_escapes_the_compiler() => Assert.All(AllPages, page =>
    {
        string text = DocumentCode.Read(page);
        bool areAllFound = AnyCSharpBlock().Count(text) == DocumentCode.Blocks(text, "csharp").Length;
        Assert.True(areAllFound, $"{page}: begin each block of C# with ```csharp, alone and at the left margin.");
    });

    [Fact]
    public async Task The_list_of_APIs_names_those_that_a_broker_advertises()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        using CancellationTokenSource timeout = new(TimeSpan.FromMinutes(1));
        using TcpClient client = new();
        await client.ConnectAsync(IPEndPoint.Parse(broker.BootstrapServers), timeout.Token);
        NetworkStream stream = client.GetStream();

        // ApiVersions, version 0. The response has its size, the correlation id, an error, a count, and 6 bytes for each API.
        await stream.WriteAsync((byte[])[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0], timeout.Token);
        byte[] head = new byte[14];
        await stream.ReadExactlyAsync(head, timeout.Token);
        byte[] apis = new byte[6 * BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(10))];
        await stream.ReadExactlyAsync(apis, timeout.Token);

        IEnumerable<ApiKey> served = apis.Chunk(6).Select(api => (ApiKey)BinaryPrimitives.ReadInt16BigEndian(api))
            .Union([ApiKey.GetTelemetrySubscriptions, ApiKey.PushTelemetry]); // These two need a collector.
        string table = DocumentCode.Section("docs/reference/compatibility.md", "APIs");
        IEnumerable<string> listed = Name().Matches(table).Select(name => name.Value);
        Assert.Equal(served.Select(key => $"`{key}`").Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }

    [GeneratedRegex(@"(```|~~~) *(csharp|cs|c#|c-sharp)(?!\w)", RegexOptions.IgnoreCase)]
    private static partial Regex AnyCSharpBlock();

    [GeneratedRegex(@"`\w+`")]
    private static partial Regex Name();
}
