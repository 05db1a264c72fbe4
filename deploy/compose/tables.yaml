---
# Inputs of CreateTable. A CloudFormation template may stand here instead.
- TableName: Ships
  KeySchema:
    - {AttributeName: id, KeyType: HASH}
  AttributeDefinitions:
    - {AttributeName: id, AttributeType: S}
