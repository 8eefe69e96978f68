apiVersion: muster/v1
kind: SecretsBundle
note: 'Made only for tests: its clusters never existed, and it protects nothing.'
created: "2026-12-20T17:11:38Z"
seed: ENC[AES256_GCM,data:vnbtImw7+Jx54EzOngak9yY5bIg93Vd4TSmSeG2D9CaEDS5yH0w1RFdqJvA=,iv:rELcgWeTVwfL7NYc/WFJno6erTaSf28h70Qle2Ot58U=,tag:EvTJ5b9usS0GvL/ZXOIJDg==,type:str]
checksum: 3e4c36ef3c4a24ea
sops:
    age:
        - enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBzd2t6ZmIzM0p3ZFcwRVpk
            eFpidnlxMWNKVTFvUEt4QVNHUCtVaklCS1YwCjRnZVJZeXF2WHkzeEpXWmNFVDFR
            VHRvWHNPTEUzb05uK21RTDVTT2gxcnMKLS0tIDhCMGpqL1BWajFmaWpOVHNmNW1V
            czZLdmhTenNsOVJtWU5Zc24yQ2NrUGMKmJkBu3J0u9fe3tQx8VlhewM7YTNJE4dT
            //tE9bYJLLFk9Jtcd//ADPoo3se/X4iuBV2blzjypObqWea6hz9yZQ==
            -----END AGE ENCRYPTED FILE-----
          recipient: age18rjsldc820uhlyqm7g63jlqsxfgz25a3wxnnnjuvwr3jlju0wgwq2v4k5t
    encrypted_regex: ^seed$
    lastmodified: "2026-12-26T08:39:56Z"
    mac: ENC[AES256_GCM,data:vcmtlfdGGGC6+DgpfHHHiiiCpdwjYiOdXst5CI1xEEvSqTXK08ucY8uv1dbM3MCS+2puT3UHb+nWoaVWVN2s46OrgsoB4bCo7TULITIDQTbQEMECfcrF3oEBPIOUPvVeeUNQWVhdGiIzncFnvo/Anu2UNTyhIz/v84juk/JQaCM=,iv:ozLIfO5P5ihFklSZG9xRdMHZlkfXnQaWZuvcIxm6pDo=,tag:CDwcN6BzvTgl3bLotWnEZw==,type:str]
    version: 3.13.1
