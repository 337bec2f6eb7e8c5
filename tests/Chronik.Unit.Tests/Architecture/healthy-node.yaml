# A busy node without any problem: the first value of each series, and its step. AlertExamples builds the second cluster from it.
up: 1+0
chronik_certificate_expiry_days{file="node.pem"}: 90+0
chronik_clock_offset_seconds: 0+0
chronik_cluster_brokers: 2+0
chronik_cluster_brokers_live: 2+0
chronik_cluster_controller: 0.5+0 # The two nodes have one controller in sum.
chronik_cluster_partitions_offline: 0+0
chronik_dead_letters_written_total: 0+0
chronik_deliveries_blocked: 0+0
chronik_disk_free_bytes: 900000+0
chronik_disk_reserve_bytes: 1+0
chronik_disk_slow: 0+0
chronik_dispatcher_delay_seconds_bucket{le="0.1"}: 0+90000
chronik_dispatcher_delay_seconds_bucket{le="1"}: 0+90000
chronik_dispatcher_delay_seconds_bucket{le="+Inf"}: 0+90000
chronik_erasure_overdue: 0+0
chronik_gateway_latency_seconds_bucket{api="Produce", le="1"}: 0+90000
chronik_gateway_latency_seconds_bucket{api="Produce", le="2.5"}: 0+90000
chronik_gateway_latency_seconds_bucket{api="Produce", le="+Inf"}: 0+90000
chronik_gateway_partition_results_total{api="Fetch", error="None"}: 0+90000
chronik_gateway_partition_results_total{api="Produce", error="None"}: 0+90000
chronik_gateway_requests_total{api="Produce"}: 0+90000
chronik_gateway_throttled_total{reason="memory"}: 0+0
chronik_group_held_bytes{group="away", topic="t"}: 0+0
chronik_group_last_drop_timestamp_seconds{group="drops", topic="t"}: -86400+0
chronik_group_rebalance_repeats{group="storms"}: 0+0
chronik_group_stalled_seconds{group="hangs", topic="t"}: 0+0
chronik_import_abandoned_partitions: 0+0
chronik_key_indexes_blocked: 0+0
chronik_memory_limit_bytes{account="shares"}: 9000+0
chronik_memory_used_bytes{account="shares"}: 1+0
chronik_node_unfit{node_id="1", reason="stalled"}: 0+0
chronik_partition_damage_found_total: 0+0
chronik_partition_damaged: 0+0
chronik_partition_failed: 0+0
chronik_partitions_leaderless: 0+0
chronik_raft_election_count: 0+0
chronik_raft_follower_lag_max: 0+0
chronik_raft_leader_count{node_id="1"}: 9000+0
chronik_remote_lost_objects: 0+0
chronik_remote_owned: 1+0
chronik_remote_pending_age_seconds: 0+0
chronik_remote_point_age_seconds: 0+0
chronik_remote_uncopied_topics: 0+0
chronik_storage_aside_bytes: 0+0
chronik_storage_failed: 0+0
chronik_storage_refusing: 0+0
chronik_topic_at_risk{topic="t", loss="node", cure="grow"}: 0+0
chronik_transactions_oldest_age_seconds: 0+0
chronik_under_min_isr_partitions: 0+0
chronik_under_replicated_partitions: 0+0
chronik_wal_bound_bytes: 9000000000+0
chronik_wal_size_bytes: 1+0
chronik_wal_sync_duration_seconds_bucket{le="0.1"}: 0+90000
chronik_wal_sync_duration_seconds_bucket{le="1"}: 0+90000
chronik_wal_sync_duration_seconds_bucket{le="+Inf"}: 0+90000
chronik_wal_throttle_time_seconds_total: 0+0
